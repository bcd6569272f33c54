#include "sim/failover_scene.h"
#include "disk.h"
#include <stdio.h>

#define PATIENCE_MS 20000

struct world *group_create_stopped(enum group_shape shape)
{
	struct world *w = world_create_stopped((struct cluster_config){
		.copies = COPIES_RECEIVED, .has_failover = true, .goes_on = shape == PAIR });
	w->dialer.period_ns = MS_NS;
	return w;
}

struct world *group_create(enum group_shape shape)
{
	struct world *w = group_create_stopped(shape);
	enum who last = shape == TRIO ? C : B;
	start(w, NAMESRV);
	for (enum who who = A; who <= last; who++)
		start(w, who);
	await_set(w, last + 1);
	assert_int_equal(serving_master(w), A);
	make_topic(w, A);
	pass_ms(w, 1000);
	return w;
}

/* ---- the record ---- */

struct group_record current_record(struct world *w)
{
	struct mosaic_slice text = coord_memory_get(w->cluster.coordinator, "b0");
	struct mosaic_error err = { .struct_size = sizeof(err) };
	struct group_record record = { 0 };
	if (text.len > 0)
		assert_int_equal(group_record_decode(text, &record, &err), 0);
	return record;
}

void set_record(struct world *w, const struct group_record *record)
{
	struct buf text = BUF_INIT;
	group_record_encode(record, &text);
	coord_memory_set(w->cluster.coordinator, "b0", buf_slice(&text));
	buf_free(&text);
}

int64_t id_of(struct world *w, enum who who)
{
	struct group_record record = current_record(w);
	for (uint32_t i = 0; i < record.n_replicas; i++)
		if (strcmp(record.replicas[i].address, w->members[who]->address) == 0)
			return record.replicas[i].id;
	return 0;
}

bool is_member(struct world *w, enum who who)
{
	struct group_record record = current_record(w);
	return group_record_member(&record, id_of(w, who)) != NULL;
}

enum who serving_master(struct world *w)
{
	struct group_record record = current_record(w);
	for (enum who who = A; who <= C && record.master != GROUP_RECORD_NOBODY; who++) {
		const struct broker_life *life = w->members[who]->broker;
		if (life && !life->is_between && life->service.replication->part == PART_LEADS &&
		    life->config.session->led_term == record.term &&
		    id_of(w, who) == record.master)
			return who;
	}
	return NOBODY;
}

static bool has_set(struct world *w, uint32_t n)
{
	enum who master = serving_master(w);
	return master != NOBODY && current_record(w).n_in_sync == n &&
	       log_replication(w->members[master]->broker->service.log).counted == n - 1;
}

void await_set(struct world *w, uint32_t n)
{
	/* The set must last, because a returning replica replaces its earlier incarnation. */
	for (int ms = 0, stable_ms = 0; ms < PATIENCE_MS && stable_ms <= 200; ms += 20) {
		pass_ms(w, 20);
		stable_ms = has_set(w, n) ? stable_ms + 20 : 0;
	}
	assert_true(has_set(w, n));
}

/* ---- faults ---- */

void switch_failover(struct world *w, enum who who, bool is_on, uint64_t settle_ms)
{
	stop(w, who);
	w->members[who]->has_failover = is_on;
	start(w, who);
	pass_ms(w, settle_ms);
}

void isolate(struct world *w, enum who who)
{
	for (enum who other = A; other < MEMBERS; other++)
		if (other != who)
			part(w, who, other);
}

void lose_file(struct world *w, enum who who, const char *name)
{
	for (int i = 0; i < 2; i++) {
		char path[80];
		snprintf(path, sizeof(path), "%s%s", name, i == 0 ? "" : ".bak");
		struct disk_document *doc = document_find(w->members[who]->node->disk.state, path);
		assert_true(doc || i > 0);
		if (!doc)
			return;
		blob_unref(doc->now);
		blob_unref(doc->safe);
		doc->now = doc->safe = NULL;
	}
}

void break_port(struct world *w, enum who from, enum who to, uint32_t port, enum port_fault fault)
{
	simnet_break_port(w->cluster.sim.net, w->members[from]->node, w->members[to]->node, port,
			  fault);
}

void heal(struct world *w)
{
	simnet_heal(w->cluster.sim.net);
}

/* ---- the client ---- */

uint64_t ms_until_acknowledged(struct world *w)
{
	struct sim *s = &w->cluster.sim;
	uint64_t began_ns = s->now_ns;
	for (;; pass_ms(w, 5)) {
		enum who master = serving_master(w);
		assert_true(s->now_ns - began_ns < PATIENCE_MS * MS_NS);
		if (master != NOBODY && w->members[master]->node->paused_until <= s->now_ns &&
		    send_one(w, master, "") == RES_SUCCESS)
			return (s->now_ns - began_ns) / MS_NS;
	}
}

int32_t request_lock(struct world *w, enum who who, int32_t code, const char *client)
{
	char body[200];
	snprintf(body, sizeof(body),
		 "{\"consumerGroup\":\"G\",\"clientId\":\"%s\",\"mqSet\":[{\"topic\":\"" TOPIC
		 "\",\"brokerName\":\"b0\",\"queueId\":0}]}", client);
	return ask(w, who, code, NULL, body);
}

bool lock_queue(struct world *w, enum who who, const char *client)
{
	return request_lock(w, who, REQ_LOCK_BATCH_MQ, client) == RES_SUCCESS &&
	       answer_has(w, "queueId");
}

void unlock_queue(struct world *w, enum who who, const char *client)
{
	assert_int_equal(request_lock(w, who, REQ_UNLOCK_BATCH_MQ, client), RES_SUCCESS);
}

int64_t metric_of(struct world *w, enum who who, const char *name)
{
	assert_int_equal(ask(w, who, REQ_GET_BROKER_RUNTIME_INFO, NULL, ""), RES_SUCCESS);
	json_t *root = json_read(slice(w->body, w->body_len), NULL);
	int64_t value = json_get_i64(json_object_get(root, "table"), name, -1);
	json_decref(root);
	return value;
}

bool await_log(struct world *w, const char *text)
{
	for (int ms = 0; ms < 10000 && !was_logged(w, text); ms += 5)
		pass_ms(w, 5);
	return was_logged(w, text);
}
