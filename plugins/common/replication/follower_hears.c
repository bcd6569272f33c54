/*
 * What a slave and its master say to each other when they meet, and how the messages are found in
 * what a read brings.
 */
#include "follower.h"
#include <stdio.h>
#include <string.h>

/* ---- greeting ---- */

/*
 * RocketMQ's master begins where the slave's log ends; for 0 that would be its last segment. So an
 * empty log asks for the first byte that there is, or for the second: the first byte of all logs is
 * 0, as no record is 16 MiB long.
 */
static void greet_classic(struct repl_link *l)
{
	static const uint8_t first[1] = { 0 };
	struct mosaic_replication *r = l->r;
	struct mosaic_replication_log log = repl_look(r);
	l->state = REPL_LINK_COPYING;
	if (log.n_epochs > 0) {
		repl_master_fails(r, MOSAIC_REPLICA_STUCK,
				  "this slave's commit log has Mosaic's replication epochs, which "
				  "an Apache RocketMQ master does not support: start with an empty "
				  "store to replicate from that master");
		return;
	}
	r->end = log.end > 0 ? log.end : r->master_begin;
	if (r->end == 0 && r->port->append(r->port->ctx, 0, first, 1) == 1)
		r->end = 1;
	l->head.end = r->end;
	repl_master_is(r, MOSAIC_REPLICA_BEHIND, "");
	repl_link_send_have(l);
}

/* A master of an older epoch has been replaced. The own log says nothing of that: it may have
 * epochs in which this replica was the master that was replaced. Nor does what the same master said
 * before: its log may be an older copy since, which has not heard of those epochs. And one that an
 * operator has chosen counts, however often the replaced one has started since. */
static uint32_t known_epoch(const struct mosaic_replication *r)
{
	const struct repl_follower *f = &r->follower;
	int is_other = strcmp(f->followed_at, r->address) != 0;
	int is_chosen = (r->flags & MOSAIC_ROLE_MAY_FORGET) != 0;
	return is_other && !is_chosen && f->followed > r->epoch ? f->followed : r->epoch;
}

void repl_link_greet(struct repl_link *l)
{
	struct mosaic_replication *r = l->r;
	struct mosaic_replication_log log = repl_look(r);
	if (l->is_classic) {
		greet_classic(l);
		return;
	}
	struct repl_hello hello = { .replica = r->port->replica,
				    .incarnation = r->port->incarnation,
				    .segment_bytes = log.segment_bytes,
				    .epoch = known_epoch(r) };
	uint8_t *room = r->port->reserve(l->conn, REPL_HELLO_MOST);
	snprintf(hello.group, sizeof(hello.group), "%s", r->port->group);
	l->state = REPL_LINK_GREETING;
	if (room)
		r->port->commit(l->conn, repl_put_hello(room, &hello));
	else
		repl_master_fails(r, MOSAIC_REPLICA_AWAY,
			"the connection has no buffer space for the handshake");
}

static const char *objection(const struct mosaic_replication *r, const struct repl_welcome *w)
{
	uint32_t own = repl_group_digest(r->port), other = w->flags & REPL_GROUP_DIGEST;
	if (own != 0 && other != 0 && own != other)
		return "the broker at the master's address belongs to another replica group with "
		       "the same broker name: check the option 'namesrv'";
	if (!(w->flags & REPL_IS_MASTER) && !(r->flags & MOSAIC_ROLE_FROM_SLAVE))
		return "the broker at the master's address is not a master";
	if (w->epoch < known_epoch(r))
		return "the broker at the master's address has been replaced by a newer master";
	if (r->max_epoch != 0 && w->epoch > r->max_epoch)
		return "the broker at the master's address became master in an election that this "
		       "slave has not confirmed";
	return NULL;
}

/* The core opens another log for another instance. */
static void cut_log(struct mosaic_replication *r, uint64_t upto, uint64_t own, const char *why)
{
	repl_log(r, MOSAIC_LOG_WARN, "log_parted",
		 "end=%llu common=%llu: this slave truncates or discards its commit log. The log "
		 "ends at offset 'end', but is usable only up to offset 'common'. Reason: %s",
		 (unsigned long long)r->end, (unsigned long long)upto, why);
	r->follower.has_ended = 1;
	repl_follower_stop(r, why);
	r->port->cut_to(r->port->ctx, upto, own, why);
}

/* An empty slave saves an epoch before its first append, and need not reopen if that fails. */
static int has_only_first_epoch(const struct repl_history *own, const struct repl_history *master)
{
	uint32_t first = repl_epoch_at(master, master->begin);
	return own->end == 0 && own->n_epochs == 1 && first < master->n_epochs &&
	       own->epochs[0].number == master->epochs[first].number &&
	       own->epochs[0].start == master->epochs[first].start;
}

static void on_welcome(struct repl_link *l, uint32_t len)
{
	struct mosaic_replication *r = l->r;
	struct mosaic_epoch epochs[REPL_EPOCHS_MOST];
	struct repl_welcome w;
	if (!repl_get_welcome(l->input, len, &w, epochs)) {
		repl_master_fails(r, MOSAIC_REPLICA_AWAY,
				  "the peer does not use Mosaic's replication protocol");
		return;
	}
	const char *why = objection(r, &w);
	if (why) {
		repl_master_fails(r, MOSAIC_REPLICA_AWAY, why);
		return;
	}
	struct mosaic_replication_log log = repl_look(r);
	struct repl_history own = repl_history_of(&log);
	struct repl_history master = { w.epochs, w.n_epochs, w.begin, w.end };
	struct repl_meeting m = repl_meet(&own, &master, log.promised, r->flags);
	if (r->follower.has_append_failed && has_only_first_epoch(&own, &master))
		m = (struct repl_meeting){ REPL_FOLLOW, master.begin, "" };
	r->follower.has_append_failed = 0;
	struct mosaic_replica *row = &r->follower.master;
	row->replica = w.replica;
	row->incarnation = w.incarnation;
	row->received = row->durable = w.end;
	if ((w.flags & REPL_WANTS_DURABLE) && !(r->flags & MOSAIC_ROLE_FROM_SLAVE) &&
	    !(r->port->store_caps & MOSAIC_STORE_CAP_SYNC)) {
		repl_master_fails(r, MOSAIC_REPLICA_STUCK,
				  "the master has the level 'durable', but this slave's store "
				  "cannot sync to a disk");
	} else if (m.step == REPL_FOLLOW) {
		r->end = m.at;
		l->epoch = r->follower.followed = w.epoch;
		snprintf(r->follower.followed_at, sizeof(r->follower.followed_at), "%s",
			 r->address);
		l->wants_durable = w.flags & REPL_WANTS_DURABLE;
		if (l->wants_durable && r->port->allow_buffering)
			r->port->allow_buffering(r->port->ctx);
		l->state = REPL_LINK_COPYING;
		l->owes_have = 1;
		l->head.end = w.end;
		repl_master_is(r, m.at == w.end ? MOSAIC_REPLICA_LEVEL : MOSAIC_REPLICA_BEHIND,
			       "");
	} else if (m.step == REPL_DONE) {
		repl_link_drop(l, "there is nothing more to copy from the other replica");
		repl_master_is(r, MOSAIC_REPLICA_LEVEL, "");
	} else if (m.step == REPL_STUCK) {
		repl_master_fails(r, MOSAIC_REPLICA_STUCK, m.why);
	} else {
		cut_log(r, m.step == REPL_ANEW ? 0 : m.at, m.at, m.why);
	}
}

/* ---- reading ---- */

/* How long the message is that `input` begins with, as far as it is gathered there; 0: none that is
 * expected now. */
static uint32_t expected(const struct repl_link *l)
{
	uint32_t kind, len;
	if (l->is_classic)
		return REPL_CLASSIC_HEAD;
	repl_get_head(l->input, &kind, &len);
	if (l->state == REPL_LINK_COPYING)
		return kind == REPL_BYTES ? REPL_BYTES_HEAD : 0;
	if (kind == REPL_WELCOME && len <= REPL_WELCOME_MOST - REPL_HEAD)
		return REPL_HEAD + len;
	return kind == REPL_REFUSED && len <= REPL_WHY_MOST ? REPL_HEAD + len : 0;
}

static void on_message(struct repl_link *l, uint32_t len)
{
	uint32_t kind, rest;
	repl_get_head(l->input, &kind, &rest);
	l->n_input = 0;
	if (l->is_classic || kind == REPL_BYTES) {
		l->owes_have = 1;
		repl_link_on_head(l);
	} else if (kind == REPL_WELCOME) {
		on_welcome(l, len);
	} else {
		char why[REPL_WHY_MOST + 1];
		repl_get_refused(l->input, len, why);
		repl_master_fails(l->r, MOSAIC_REPLICA_STUCK, why);
	}
}

static uint32_t take_message(struct repl_link *l, const uint8_t *bytes, uint32_t len)
{
	uint32_t want = l->n_input < REPL_HEAD ? REPL_HEAD : expected(l);
	uint32_t n = want - l->n_input < len ? want - l->n_input : len;
	memcpy(l->input + l->n_input, bytes, n);
	l->n_input += n;
	if (l->n_input < REPL_HEAD)
		return n;
	want = expected(l);
	if (want == 0)
		repl_master_fails(l->r, MOSAIC_REPLICA_AWAY,
				  "the peer does not use Mosaic's replication protocol");
	else if (l->n_input == want)
		on_message(l, want);
	return n;
}

uint32_t repl_link_take(struct repl_link *l, const uint8_t *bytes, uint32_t len)
{
	uint32_t used = 0, n = 1;
	while (used < len && n > 0 && l->state != REPL_LINK_ENDING) {
		n = l->left > 0 ? repl_link_take_log(l, bytes + used, len - used)
				: take_message(l, bytes + used, len - used);
		used += n;
	}
	return used;
}

void repl_link_bytes(void *user, struct mosaic_conn *conn, uint8_t *bytes, uint32_t len)
{
	struct repl_link *l = user;
	struct mosaic_replication *r = l->r;
	r->follower.master.level_ns = repl_now(r);
	uint32_t used = repl_link_take(l, bytes, len);
	if (l->state == REPL_LINK_ENDING || used == len)
		return;
	l->rest = r->host->alloc(r->host, len - used);
	if (!l->rest) {
		repl_master_fails(r, MOSAIC_REPLICA_AWAY, "out of memory");
		return;
	}
	memcpy(l->rest, bytes + used, len - used);
	l->rest_bytes = len - used;
	l->is_paused = 1;
	r->port->pause(conn, 1);
}

void repl_link_burst_end(void *user, struct mosaic_conn *conn)
{
	struct repl_link *l = user;
	(void)conn;
	if (l->state != REPL_LINK_COPYING)
		return;
	if (l->owes_have)
		repl_link_acknowledge(l);
	repl_link_show(l);
	repl_senders_pump(l->r);
}
