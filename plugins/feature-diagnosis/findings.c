#include "diagnosis/findings.h"
#include "base/buf.h"
#include "base/mem.h"
#include <stdlib.h>

const char *const check_names[N_CHECKS] = {
	[CHECK_QUEUE_UNREADABLE] = "queue_unreadable_by_groups",
	[CHECK_QUEUE_STUCK] = "queue_stuck",
	[CHECK_QUEUE_SHARED] = "queue_shared",
	[CHECK_CLIENT_ID_SHARED] = "client_id_shared",
	[CHECK_PASSED_OVER] = "messages_passed_over",
	[CHECK_SUBSCRIPTIONS_DIFFER] = "subscriptions_differ",
	[CHECK_MEMBERS_DIFFER] = "members_differ",
	[CHECK_PULL_AND_POP] = "pull_and_pop",
	[CHECK_CONSUMER_REFUSED] = "consumer_refused",
	[CHECK_TAGS_MATCH_NOTHING] = "tags_match_nothing",
	[CHECK_ACKS_LATE] = "acks_late",
	[CHECK_ORDER_IGNORED] = "order_ignored",
	[CHECK_PRIORITY_IGNORED] = "priority_ignored",
	[CHECK_NAMESPACE_IGNORED] = "namespace_ignored",
	[CHECK_PROPERTY_IGNORED] = "property_ignored",
	[CHECK_TRANSACTION_UNANSWERED] = "transaction_unanswered",
	[CHECK_ROLLBACK_BY_OTHER] = "rollback_by_other_producer",
	[CHECK_RETRIES_STRANDED] = "retries_stranded",
};

static struct mosaic_slice truncated(struct mosaic_slice text)
{
	if (text.len < FINDING_TEXT_BYTES)
		return text.ptr ? text : slice_str("");
	size_t len = FINDING_TEXT_BYTES - 1;
	while (len > 0 && (text.ptr[len] & 0xC0) == 0x80)
		len--; /* not within a character */
	return slice(text.ptr, len);
}

static struct mosaic_slice key_of(const struct finding_facts *o, struct buf *key)
{
	buf_append_byte(key, (uint8_t)o->check);
	buf_append_str(key, o->variant ? o->variant : "");
	for (int i = TEXT_GROUP; i <= (o->is_per_client ? TEXT_CLIENT : TEXT_TOPIC); i++) {
		buf_append_byte(key, '\n');
		buf_append_slice(key, truncated(o->texts[i]));
	}
	return buf_slice(key);
}

static bool has_expired(const struct findings *f, const struct finding_entry *finding)
{
	return finding->last.lifetime_s > 0 &&
	       host_now_ns(f->host) - finding->last_ns > finding->last.lifetime_s * SECOND_NS;
}

void findings_remove(struct findings *f, struct finding_entry *finding)
{
	struct buf key = BUF_INIT;
	map_remove(&f->table, key_of(&finding->last, &key));
	buf_free(&key);
	list_remove(&finding->in_check);
	f->counts[finding->last.check]--;
	free(finding->spans);
	free(finding);
}

static struct finding_entry *find_or_add(struct findings *f, const struct finding_facts *o)
{
	struct buf key = BUF_INIT;
	struct finding_entry *finding = map_get(&f->table, key_of(o, &key));
	if (finding && has_expired(f, finding)) {
		findings_remove(f, finding);
		finding = NULL;
	}
	if (!finding) {
		if (f->counts[o->check] == FINDINGS_PER_CHECK)
			findings_remove(f, LIST_ENTRY(f->by_check[o->check].next,
						      struct finding_entry, in_check));
		finding = mem_alloc(sizeof(*finding));
		finding->first_ns = host_now_ns(f->host);
		list_init(&finding->in_check);
		map_put(&f->table, buf_slice(&key), finding);
		f->counts[o->check]++;
	}
	buf_free(&key);
	return finding;
}

struct finding_entry *findings_observe(struct findings *f, const struct finding_facts *o)
{
	struct finding_entry *finding = find_or_add(f, o);
	finding->last = *o;
	for (int i = 0; i < N_FINDING_TEXTS; i++) {
		struct mosaic_slice text = truncated(o->texts[i]);
		memcpy(finding->texts[i], text.ptr, text.len);
		finding->last.texts[i] = slice(finding->texts[i], text.len);
	}
	finding->last_ns = host_now_ns(f->host);
	finding->inspection = f->inspection;
	list_remove(&finding->in_check);
	list_add_tail(&f->by_check[o->check], &finding->in_check);
	return finding;
}

void findings_expire(struct findings *f)
{
	EACH_VALUE(&f->table, struct finding_entry, finding) {
		if (finding->last.lifetime_s > 0 ? has_expired(f, finding)
						 : finding->inspection != f->inspection)
			findings_remove(f, finding);
	}
}

bool finding_is_reported(const struct findings *f, const struct finding_entry *finding)
{
	return finding->last_ns - finding->first_ns >= finding->last.delay_s * SECOND_NS &&
	       !has_expired(f, finding);
}

uint32_t findings_count_reported(const struct findings *f, enum check check)
{
	uint32_t n = 0;
	LIST_FOR(it, &f->by_check[check]) {
		const struct finding_entry *entry = LIST_ENTRY(it, struct finding_entry, in_check);
		n += finding_is_reported(f, entry) && !entry->last.is_suspicion;
	}
	return n;
}

void findings_init(struct findings *f, const struct mosaic_host *host)
{
	f->host = host;
	for (int i = 0; i < N_CHECKS; i++)
		list_init(&f->by_check[i]);
}

void findings_fini(struct findings *f)
{
	EACH_VALUE(&f->table, struct finding_entry, finding)
		findings_remove(f, finding);
	map_free(&f->table);
}
