#include "log/copy.h"

#include "log/copy_queue.h"
#include "log/log_priv.h"

/* The header of a record is there: whether it is one. */
static bool take_head(struct copy_scan *s, uint64_t left)
{
	uint32_t size = get_be32(s->head), magic = get_be32(s->head + RECORD_AT_MAGIC);
	s->end = s->record + size;
	if (magic == RECORD_MAGIC_BLANK)
		return size == left;
	return (magic == RECORD_MAGIC_V1 || magic == RECORD_MAGIC_V2) &&
	       size >= RECORD_FIXED_BYTES && (uint64_t)size + RECORD_BLANK_BYTES <= left;
}

/* Goes over bytes from `at` on; false: they are no records. */
static bool scan(struct copy_scan *s, uint64_t segment, uint64_t at, const uint8_t *bytes,
		 uint32_t len)
{
	uint64_t upto = at + len;
	while (at < upto) {
		uint64_t left = segment - s->record % segment;
		if (s->end == 0 && left < RECORD_BLANK_BYTES) {
			s->end = s->record + left;
		} else if (s->end == 0) {
			uint64_t n = RECORD_BLANK_BYTES - s->n_head;
			n = n < upto - at ? n : upto - at;
			memcpy(s->head + s->n_head, bytes + len - (upto - at), n);
			s->n_head += (uint32_t)n;
			at += n;
			if (s->n_head == RECORD_BLANK_BYTES && !take_head(s, left))
				return false;
		}
		if (s->end == 0)
			break;
		at = s->end < upto ? s->end : upto;
		if (at == s->end)
			*s = (struct copy_scan){ .record = at };
	}
	return true;
}

static bool start_at(struct log *log, uint64_t at)
{
	if (log->bytes.end != log->bytes.begin || at % log->bytes.segment_bytes != 0 ||
	    log->bytes.ops->start_at(log->bytes.stream, at) != 0)
		return false;
	log->bytes.begin = log->bytes.end = log->bytes.durable = at;
	log->told_end = log->gate.durable = at;
	reveal_begin(&log->reveal, at);
	log->copy.scan = (struct copy_scan){ .record = at };
	return true;
}

/* As log_run_end(), but for the replication plugin, whose bytes these are. */
static void tell_grown(struct log *log)
{
	log->told_end = log->bytes.end;
	if (log->config.flush_ops)
		log->config.flush_ops->appended(log->config.flush, log->bytes.end);
	checkpoint_grown(&log->checkpoint);
}

int32_t copy_append(struct log *log, uint64_t at, const uint8_t *bytes, uint32_t len)
{
	struct mosaic_span room;
	if (!log->bytes.is_open || log->bytes.is_broken)
		return MOSAIC_E_FATAL;
	if (retention_exceeds_reserve(&log->retention,
				      log->retention.is_sparing ? RESERVE_SLAVE_COPIES : 0))
		return MOSAIC_E_NOSPACE;
	if (at != log->bytes.end && !start_at(log, at))
		return MOSAIC_E_INVAL;
	struct copy_scan s = log->copy.scan;
	if (len == 0 || len > log->bytes.segment_bytes - at % log->bytes.segment_bytes ||
	    !scan(&s, log->bytes.segment_bytes, at, bytes, len))
		return MOSAIC_E_INVAL;
	/* The master has already decided which records may use the headroom. */
	log->retention.volumes.headroom_percent = 100;
	int rc = log->bytes.ops->reserve(log->bytes.stream, len, &room);
	log->retention.volumes.headroom_percent = 0;
	if (rc != 0) {
		rc = commit_log_no_room(&log->bytes, log->bytes.stream, rc);
		return rc == MOSAIC_E_AGAIN ? 0 : rc;
	}
	memcpy(room.ptr, bytes, len);
	(void)commit_log_commit(&log->bytes, len);
	log->stats.bytes += len;
	log->copy.scan = s;
	tell_grown(log);
	reveal_whole(&log->reveal, s.record);
	return (int32_t)len;
}

void copy_start(struct log *log)
{
	ASSERT(log->bytes.is_open && !log->bytes.is_copy);
	log->bytes.is_copy = true;
	if (log->bytes.ops->limit_unwritten) /* a slave confirms only written bytes */
		log->bytes.ops->limit_unwritten(log->bytes.stream, 0);
	log->reveal.find_queue = copy_queue;
	log->copy.scan = (struct copy_scan){ .record = log->bytes.end };
	reveal_whole(&log->reveal, log->bytes.end);
}

static void update_buffering(const struct log *log)
{
	if (log->copy.may_buffer && log->bytes.is_open)
		log->bytes.ops->allow_buffering(log->bytes.stream, !log->copy.needs_cache);
}

void copy_allow_buffering(struct log *log)
{
	log->copy.may_buffer = true;
	update_buffering(log);
}

void log_keep_cached(struct log *log, bool is_needed)
{
	log->copy.needs_cache = is_needed;
	update_buffering(log);
}
