/* Stable codes for causes that RocketMQ's response codes do not distinguish. Programs decide by
 * these codes, so that the texts beside them can change. */
#ifndef WIRE_REASONS_H
#define WIRE_REASONS_H

/* A field of a response. */
#define REASON_FIELD "mosaicReason"
#define REASON_NO_EFFECT "no_effect" /* with SUCCESS: the broker ignores a setting */
#define REASON_NO_INDEX "no_index"
/* A search by key may have missed messages. The code is SUCCESS or QUERY_NOT_FOUND, or SYSTEM_ERROR
 * if a read has failed and nothing was found. */
#define REASON_INDEX_BEHIND "index_behind" /* the index has yet to read a part of the log */
#define REASON_UNREADABLE "unreadable"     /* the index, a record or the archive */
#define REASON_RESCUED "rescued"           /* not all rescued messages were searched */
#define REASON_DAMAGED "damaged"           /* a record that may match, or one that hides others */
/* With SYSTEM_ERROR: a search by time needs an archive that is still loading, or is busy. */
#define REASON_NOT_YET "not_yet"
#define REASON_NO_USERS "no_users"   /* the broker cannot manage users */
#define REASON_NOT_FOUND "not_found" /* the user or the user's rules */
#define REASON_INVALID "invalid"     /* with NO_PERMISSION: the user or rule is not valid */
#define REASON_MIRROR_NAME "mirror_name"   /* the topic belongs to another mirror, or to none */
#define REASON_MIRROR_PHASE "mirror_phase" /* the topic is in the other phase */
/* With SERVICE_NOT_AVAILABLE: the broker has not executed the request, because it is giving up its
 * role or reopening. A relay repeats the request at the next master. */
#define REASON_NEXT_MASTER "next_master"

/* Starts the remark for the consumers of a paused group. Apache RocketMQ has no code for that. */
#define REMARK_GROUP_REFUSED "subscription group no permission"

/* A member of a broker's runtime information: why it refuses all sends, or "". */
#define REASON_READ_ONLY_KEY "mosaicReadOnlyReason"
#define REASON_STORE_FAILED "store_failed"
#define REASON_DISK_FULL "disk_full"
#define REASON_ARCHIVE "archive"
#define REASON_FENCED "fenced"
#define REASON_LACKS_SLAVES "lacks_slaves"
#define REASON_PERMISSION "permission"

#endif
