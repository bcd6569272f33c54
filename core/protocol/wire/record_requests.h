/*
 * The two requests with which a replica uses its group record (group_record.h). Both go to a
 * NameServer, which passes them to its coordinator plugin. A NameServer without a coordinator
 * responds with REQUEST_CODE_NOT_SUPPORTED, as Apache RocketMQ's NameServer does.
 *
 * MOSAIC_READ_RECORD reads the record. The result may be outdated. The request is also the
 * replica's heartbeat, so the master must send it too, at least every 500 ms.
 *
 *   Request fields   brokerName
 *                    brokerAddr     the sender's address as in the record; tools omit it
 *                    isOpening      true if the sender has won an election and is reopening
 *                    addressFails   true if the group address does not work at the sender. If
 *                                   that is the master, routes omit the address at once
 *   SUCCESS          The body is the record. The body is empty if the record does not exist.
 *   CONTROLLER_NOT_LEADER
 *                    The coordinator is unformed or unavailable. The remark has the cause.
 *   Response fields  isLeader       true if this NameServer can run a swap now
 *                    masterAddr     the master in the last record that this NameServer has read
 *                    masterSilentMs time since that master's last request to this NameServer. It
 *                                   starts at 0 when the NameServer learns of a new term
 *                    masterClosed   true if the connection of that request has closed since
 *                    masterOpening  true if that master has sent isOpening in the last second
 *   Both response codes have these fields. The last four are absent if no master is known.
 *
 * A replica adds its claim (replica_claim.h) to both requests. A stranger or a copy gets
 * SYSTEM_ERROR with REFUSAL_FIELD, and its request changes nothing.
 *
 * MOSAIC_SWAP_RECORD replaces the record if the record has exactly the expected bytes.
 *
 *   Request fields   brokerName, brokerAddr, addressFails (as above)
 *                    expectedBytes  the length of the expected record. 0: none may exist
 *   Request body     The expected record, followed by the new record. If the new record is empty,
 *                    the swap deletes the record.
 *   SUCCESS          The swap is done.
 *   RECORD_CONFLICT  This request changed nothing. The body is the current record, or empty. If the
 *                    body equals the new record, an earlier attempt of the same swap was done.
 *   CONTROLLER_NOT_LEADER
 *                    This request changed nothing and never will. Try another NameServer. The field
 *                    leaderAddr, if present, is the address of the leader's NameServer.
 *   Any other code, or no response: the swap may have taken effect, or may take effect later.
 */
#ifndef WIRE_RECORD_REQUESTS_H
#define WIRE_RECORD_REQUESTS_H

#include "wire/codes.h"

#define RES_RECORD_CONFLICT RES_CONTROLLER_FENCED_SYNC_STATE_SET_EPOCH
#define RES_RECORD_OUTCOME_UNKNOWN RES_CONTROLLER_JRAFT_INTERNAL_ERROR

#define RECORD_FIELD_NAME "brokerName"
#define RECORD_FIELD_ADDRESS "brokerAddr"
#define RECORD_FIELD_EXPECTED_BYTES "expectedBytes"
#define RECORD_FIELD_IS_LEADER "isLeader"
#define RECORD_FIELD_LEADER_ADDRESS "leaderAddr"
#define RECORD_FIELD_IS_OPENING "isOpening"
#define RECORD_FIELD_ADDRESS_FAILS "addressFails"
#define RECORD_FIELD_MASTER_ADDRESS "masterAddr"
#define RECORD_FIELD_MASTER_SILENT_MS "masterSilentMs"
#define RECORD_FIELD_MASTER_CLOSED "masterClosed"
#define RECORD_FIELD_MASTER_OPENING "masterOpening"

#endif
