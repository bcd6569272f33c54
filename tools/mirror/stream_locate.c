/*
 * Finds the source offset at which a stream continues.
 *
 * A copy continues at the target's end. Forwarding continues at the mirror's committed offset, or
 * else where the copy ended. In both phases, the last copied record must still be the source's:
 * offsets alone do not show that a topic was recreated, or that the source is another cluster.
 *
 * Another process may copy meanwhile. The offsets are therefore read one after another, from the
 * lowest to the highest: the source's first, the target's end, the source's end. All of them only
 * grow, so a later one that is lower shows a real gap or loss.
 *
 * If the records differ, a copy stops. Forwarding searches for the last record that both queues
 * have, because a source that returns after a power failure may have lost its newest ones.
 */
#include "metadata/names.h"
#include "mirror/stream.h"

#define WAIT_NS SECOND_NS
#define SIBLING_WAIT_NS (50 * MS_NS)
#define COPY_AGAIN "; to copy the topic again, delete it at the target"

static void compare(struct mirror_stream *s, int64_t probe);

/* Returns where a queue begins of which the target has no copy. Retries and dead letters get new
 * offsets, so their readers would repeat every consumed one that is forwarded. */
static int64_t start_offset(const struct mirror_stream *s)
{
	const struct mirrored_topic *t = s->topic;
	int64_t start = -1;
	const char *group;
	json_t *queues;
	if (t->group && slice_has_prefix(slice_str(t->name), RETRY_PREFIX)) {
		start = mirror_source_offset(t, t->group, s->id);
	} else if (t->group || s->mirror->config->starts_at_unconsumed) {
		json_object_foreach(json_object_get(t->pair->consumers, t->name), group, queues) {
			int64_t offset = mirror_queue_offset(queues, s->id);
			if (offset >= 0 && (start < 0 || offset < start))
				start = offset;
		}
	}
	return start > s->source_end ? s->source_first : num_max(start, s->source_first);
}

static int64_t copied_end(const struct mirror_stream *s)
{
	return s->phase == PHASE_COPY ? s->target_end : mirror_copied_end(s->topic, s->id);
}

/* Returns the offset up to which messages have been forwarded, or -1. */
static int64_t forwarded_end(const struct mirror_stream *s)
{
	int64_t committed = mirror_source_offset(s->topic, s->mirror->config->group, s->id);
	if (s->is_rewinding)
		return -1;
	if (s->confirmed >= 0)
		return s->confirmed;
	return committed > copied_end(s) ? committed : -1;
}

/* `common` is where the target's copy ends; `fingerprint` is that of the record before it. */
static void begin_at(struct mirror_stream *s, int64_t common, uint64_t fingerprint)
{
	int64_t forwarded = s->phase == PHASE_FORWARD ? forwarded_end(s) : -1;
	bool resumes = forwarded >= 0 && s->search.forwarded <= s->source_end;
	if (!resumes || forwarded != s->next)
		s->fingerprint = resumes && forwarded != common ? 0 : fingerprint;
	s->next = resumes ? forwarded : common;
	if (s->phase == PHASE_COPY) {
		s->confirmed = s->target_end > 0 ? s->target_end : -1;
	} else if (s->next < s->source_first) {
		stream_skip(s, s->source_first);
	}
	if (s->next < s->source_first) {
		stream_stop(s, STREAM_GAP,
			    "the source has deleted messages from offset %lld before "
			    "they were copied" COPY_AGAIN,
			    (long long)s->next);
		return;
	}
	stream_set_running(s);
	s->reported_ns = 0;
	stream_release(s);
	if (s->mirror->may_change)
		stream_transfer(s);
}

static void diverge(struct mirror_stream *s)
{
	s->next = -1;
	stream_stop(s, STREAM_DIVERGED,
		    "the source lacks the message that was copied to offset %lld: it has lost "
		    "messages, has recreated the topic, or is another cluster%s",
		    (long long)copied_end(s) - 1, s->phase == PHASE_COPY ? COPY_AGAIN : "");
}

/* Returns true if the pull has returned the record, or shows that it has expired. */
static bool is_conclusive(struct mirror_stream *s, const struct exchange *x)
{
	if (x->fingerprint != 0 || (mirror_pull_is_answered(x) && x->first >= s->search.probe))
		return true;
	if (x->why)
		stream_stop(s, STREAM_FAILING, "%s", x->why);
	else
		stream_stop(s, STREAM_FAILING, "the %s cannot read the message at offset %lld",
			    x->side->name, (long long)s->search.probe - 1);
	return false;
}

static void on_compared(void *stream)
{
	struct mirror_stream *s = stream;
	const struct exchange *source = s->batch.items[0], *target = s->batch.items[1];
	/* The target has lost copies since the promotion, so they are forwarded again. */
	bool is_lost = s->phase == PHASE_FORWARD && mirror_pull_is_answered(target) &&
		       target->end >= 0 && target->end < s->search.probe;
	if (!is_conclusive(s, source) || (!is_lost && !is_conclusive(s, target)))
		return;
	bool is_comparable = source->fingerprint != 0 && target->fingerprint != 0;
	bool differs = is_comparable && source->fingerprint != target->fingerprint;
	s->search.has_match |= is_comparable && !differs;
	s->search.has_mismatch |= differs;
	if (differs || is_lost)
		s->search.high = s->search.probe - 1;
	else
		s->search.low = s->search.probe;
	if (s->search.low < s->search.high && s->phase == PHASE_FORWARD)
		compare(s, s->search.high - (s->search.high - s->search.low) / 2);
	else if (s->search.has_mismatch && !s->search.has_match)
		diverge(s);
	else
		begin_at(s, s->search.low, differs || is_lost ? 0 : source->fingerprint);
}

/* Reads the record before the offset `probe` from both sides. */
static void compare(struct mirror_stream *s, int64_t probe)
{
	exchanges_clear(&s->batch);
	s->search.probe = probe;
	(void)stream_ask_fingerprint(s, &s->topic->pair->source, probe - 1);
	(void)stream_ask_fingerprint(s, &s->topic->pair->target, probe - 1);
	exchanges_run(&s->batch, on_compared);
}

/* A queue without a copy has nothing to compare, so the topic's other queues must vouch for it. */
static void begin_empty(void *stream)
{
	struct mirror_stream *s = stream;
	const struct mirrored_topic *t = s->topic;
	s->is_checked = true;
	for (uint32_t id = 0; id < t->n_streams; id++) {
		const struct mirror_stream *other = t->streams[id];
		if (other->state == STREAM_DIVERGED && !other->is_checked) {
			stream_stop(s, STREAM_DIVERGED, "queue %u of the topic has diverged", id);
			return;
		}
		if (other->is_checked || other->state == STREAM_GAP || !stream_may_run(other))
			continue;
		if (other->state == STREAM_FAILING) {
			stream_stop(s, STREAM_FAILING, "queue %u of the topic cannot be checked",
				    id);
			return;
		}
		stream_release(s);
		exchanges_pause(&s->batch, SIBLING_WAIT_NS, begin_empty);
		return;
	}
	begin_at(s, start_offset(s), 0);
}

static void ask_for_offset(struct mirror_stream *s, const struct mirror_broker *b, int32_t code,
			   void (*then)(void *stream))
{
	exchanges_clear(&s->batch);
	(void)stream_ask(s, b, code);
	exchanges_run(&s->batch, then);
}

/* Returns false after it has stopped the stream. */
static bool take_offset(struct mirror_stream *s, int64_t *offset, int64_t least)
{
	const struct exchange *x = s->batch.items[0];
	if (x->why) {
		stream_stop(s, STREAM_FAILING, "%s", x->why);
		return false;
	}
	*offset = num_max(x->offset, least);
	return true;
}

static void on_source_end(void *stream)
{
	struct mirror_stream *s = stream;
	if (!take_offset(s, &s->source_end, s->source_first))
		return;
	if (s->goal < 0)
		s->goal = s->source_end;
	int64_t end = copied_end(s), top = num_min(end, s->source_end);
	if (end <= 0) {
		begin_empty(s);
		return;
	}
	s->is_checked = false;
	s->search.low = num_min(s->source_first, top);
	s->search.high = top;
	s->search.has_match = false;
	s->search.has_mismatch = top < end;
	if (top < end && (s->phase == PHASE_COPY || top == 0))
		diverge(s);
	else
		compare(s, top);
}

static void on_target_end(void *stream)
{
	struct mirror_stream *s = stream;
	s->search.forwarded = forwarded_end(s);
	if (take_offset(s, &s->target_end, -1))
		ask_for_offset(s, &s->topic->pair->source, REQ_GET_MAX_OFFSET, on_source_end);
}

static void on_source_first(void *stream)
{
	struct mirror_stream *s = stream;
	if (take_offset(s, &s->source_first, 0))
		ask_for_offset(s, &s->topic->pair->target, REQ_GET_MAX_OFFSET, on_target_end);
}

static void ask_for_ends(void *stream)
{
	struct mirror_stream *s = stream;
	ask_for_offset(s, &s->topic->pair->source, REQ_GET_MIN_OFFSET, on_source_first);
}

void stream_locate(void *stream)
{
	struct mirror_stream *s = stream;
	if (!stream_may_run(s)) {
		s->state = STREAM_WAITING;
		stream_restart(s, WAIT_NS);
		return;
	}
	if (s->phase != s->topic->phase) {
		s->phase = s->topic->phase;
		s->next = s->confirmed = s->token = -1;
		s->is_rewinding = false;
	}
	stream_reserve(s, STREAM_QUERY_BYTES, ask_for_ends);
}
