/* Requests that may outlive what they are about, and what is found in a member by name. */
#include "base/mem.h"
#include "consumer/member.h"
#include <stdio.h>
#include <stdlib.h>

struct stats_sums *member_stats(struct member *m, const char *topic)
{
	struct member_topic *t = map_get(&m->topics, slice_str(topic));
	return t ? &t->stats.now : &m->lost;
}

struct share *member_share(struct member *m, const char *topic, const char *broker, int32_t id)
{
	char key[SHARE_KEY_MAX];
	snprintf(key, sizeof(key), "%s@%s@%d", topic, broker, (int)id);
	return map_get(&m->shares, slice_str(key));
}

static void member_asked(struct ask *ask)
{
	struct member_ask *a = ask->data;
	struct member *m = a->member;
	list_remove(&a->link);
	if (a->done)
		a->done(a);
	if (a->then)
		member_ask_send(a->then);
	if (a->answered)
		a->answered(a);
	buf_free(&a->body);
	free(a->key);
	free(a->topic);
	free(a->broker);
	free(a);
	m->asked(m);
}

struct member_ask *member_ask_make(struct member *m, const char *topic, const char *broker,
				   const char *key)
{
	struct member_ask *a = mem_alloc(sizeof(*a));
	a->member = m;
	a->topic = mem_strdup(topic);
	a->broker = mem_strdup(broker);
	a->key = key ? mem_strdup(key) : NULL;
	list_init(&a->link);
	list_init(&a->unlock);
	a->request = (struct broker_request){ .ask = { .data = a }, .done = member_asked,
					      .topic = a->topic, .broker_name = a->broker,
					      .retry = RETRY_ALWAYS };
	return a;
}

void member_ask_send(struct member_ask *a)
{
	list_add_tail(&a->member->asks, &a->link);
	a->request.ask.body = buf_slice(&a->body);
	broker_request_start(a->member->engine, &a->request, BROKER_REQUEST_NS);
}
