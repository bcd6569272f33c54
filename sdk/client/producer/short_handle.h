/*
 * Fits recall handles into mosaic_send_result.recall_handle, whose size cannot change.
 *
 * A broker's handle contains the topic and the broker name, and has up to 408 characters. If it
 * does not fit, the topic in it is replaced by "#" and the topic's checksum, which leaves at most
 * 252 characters. The topic can be restored because the caller passes it to the recall. No topic
 * name contains "#", so a broker refuses a shortened handle instead of misreading it.
 */
#ifndef CLIENT_SHORT_HANDLE_H
#define CLIENT_SHORT_HANDLE_H

#include "base/buf.h"
#include "wire/recall_handle.h"

/* Copies a broker's handle to `out`, and shortens it if necessary. Writes an empty string if even
 * the shortened handle does not fit. */
void short_handle_store(struct mosaic_slice handle, char *out, size_t size);
/* Restores h->topic if it is the checksum of `topic`, and returns whether it was. */
bool short_handle_restore(struct recall_handle *h, const char *topic);

#endif
