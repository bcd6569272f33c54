/*
 * mosaic/replication.h - copies the commit log, byte for byte, between the brokers of a group (its
 * replicas), and publishes ACKABLE and VISIBLE.
 *
 * A broker without a replication plugin is valid: both watermarks then follow the log's end, and
 * an acknowledgement promises nothing beyond this machine.
 *
 * The core decides who is master, of which epoch (one reign of one master) and where; the plugin
 * moves bytes and counts who has them. It gets the log and the network through its port. It knows
 * nothing of records, the core nothing of the streams.
 *
 *   REPL-01 watermarks only grow and never pass the log's end: an acknowledgement that has left
 *           cannot be taken back. Only a master publishes ACKABLE.
 *   REPL-02 with the capability VISIBLE nothing is visible that is not ackable, on a slave too:
 *           consumers must not see a message that a change of master takes back.
 *   REPL-03 when a master cannot keep its promise (too few slaves) it says so with host->promise at
 *           once: who waits is answered 11, who comes is refused before anything is appended.
 *   REPL-04 acknowledgements are counted per replica, not per connection, and only from a
 *           connection whose handshake ended in this epoch.
 *   REPL-05 of two logs that parted, the slave's is cut to where they were the same, and never
 *           below what may have been acknowledged unless the role allows it: then the plugin copies
 *           nothing and says why in its status.
 *   REPL-06 an epoch is in the slave's list, durably, before the first of its bytes is in its log.
 *   REPL-07 a slave that is slow, silent or wrong costs its master a bounded amount of memory.
 *
 * Automatic failover needs the capability SET. The core then gives a master an in-sync set
 * (struct mosaic_replica_set), and the set replaces the number of copies that the plugin's options
 * specify. A plugin with this capability also obeys these rules:
 *
 *   REPL-08 ACKABLE and VISIBLE never pass the position of any member, even of a member that is
 *           disconnected or has never connected. The set in the role holds from open() on, and a
 *           new set holds when require() returns. A slave publishes no higher VISIBLE than its
 *           master has published.
 *   REPL-09 A member's acknowledgement counts only if it comes from the incarnation that the set
 *           names. A set that names two incarnations of one replica waits for both.
 *   REPL-10 While fewer members than `least` are in the state LEVEL, the promise is NOT_NOW. The
 *           master itself counts as one. While the set has fewer entries than `least`, the master
 *           publishes no watermark.
 *   REPL-11 After role_changed() returns, a slave acknowledges nothing more to its earlier master.
 *           A slave refuses a master whose epoch is below the epoch in the slave's role.
 *   REPL-12 Bytes that a slave has acknowledged survive a kill of the slave's process. If the store
 *           lacks the capability CRASH, only bytes that sync() or write_out() has covered count.
 *   REPL-13 A slave receives data from an idle master at least every 500 ms, and records the time
 *           in `level_ns`. Both sides call port->changed() as soon as their connection closes.
 *
 * Kind change log, newest first:
 *   1.5  adds allow_buffering() to the port
 *   1.4  adds `confirm_ns` and `measured_ns` to struct mosaic_replica
 *   1.3  adds `max_epoch` to the role
 *   1.2  adds `group_id` to the port, and flushed()
 *   1.1  adds write_out() to the port
 *   1.0  first stable version
 */
#ifndef MOSAIC_REPLICATION_H
#define MOSAIC_REPLICATION_H

#include <mosaic/store.h>
#include <mosaic/transport.h>

#define MOSAIC_REPLICATION_MAJOR 1
#define MOSAIC_REPLICATION_MINOR 5
#define MOSAIC_KIND_REPLICATION                                                                   \
	.kind = MOSAIC_REPLICATION, .kind_major = MOSAIC_REPLICATION_MAJOR,                       \
	.kind_minor = MOSAIC_REPLICATION_MINOR,                                                   \
	.kind_minor_needed = MOSAIC_KIND_NEEDED(MOSAIC_REPLICATION_MINOR)

/* `wants` of a replication plugin are bits of the store. The transport must offer BYTES. */
#define MOSAIC_REPLICATION_CAP_ACKABLE (UINT64_C(1) << 0) /* ACKABLE waits for other nodes */
#define MOSAIC_REPLICATION_CAP_VISIBLE (UINT64_C(1) << 1) /* VISIBLE waits for other nodes */
/* Supports automatic failover (REPL-08 to REPL-13). Needs the two capabilities above, and the
 * operations status(), replica_at() and require(). */
#define MOSAIC_REPLICATION_CAP_SET (UINT64_C(1) << 2)

#ifdef __cplusplus
extern "C" {
#endif

struct mosaic_replication; /* the plugin's */
struct mosaic_replica_set;

enum mosaic_role {
	MOSAIC_ROLE_MASTER = 1,
	MOSAIC_ROLE_SLAVE = 2
};

enum mosaic_role_flags {
	/* The master speaks RocketMQ's protocol without epochs (haListenPort of a broker that no
	 * controller leads). The core has asked it by a request, and compared the last record. */
	MOSAIC_ROLE_CLASSIC = 1u << 0,
	/* `master` may be a slave: a master that starts gets back what only a slave has kept. */
	MOSAIC_ROLE_FROM_SLAVE = 1u << 1,
	/* Somebody has decided that acknowledged messages may be cut (REPL-05). */
	MOSAIC_ROLE_MAY_FORGET = 1u << 2
};

/* Valid during the call that it is given to, as are its texts. */
struct mosaic_replication_role {
	uint32_t struct_size;
	uint32_t role;  /* enum mosaic_role */
	uint32_t flags; /* enum mosaic_role_flags */
	/* Master: that of its reign, and the last of the list. Slave: the newest that is known, 0
	 * when nobody elects masters; who has not heard of it is no master any more. */
	uint32_t epoch;
	/* Slave: "host:port" where the master's plugin listens. NULL: nobody is master now. */
	const char *master;
	uint64_t master_begin; /* CLASSIC: the first offset that the master still has */
	/* Since 1.0. Master: the in-sync set, as if require() had been called with it. NULL keeps
	 * the present set, if there is one. Always NULL for a plugin without the capability SET. */
	const struct mosaic_replica_set *set;
	/* Since 1.3. Slave: a master with a higher epoch should be refused, because the core has
	 * not checked its election. It may be a damaged store at the same address. 0: no limit. */
	uint32_t max_epoch;
	uint32_t reserved0;
};

/* Bytes from `start` on are of this epoch, up to the start of the next. Never grows. */
struct mosaic_epoch {
	uint64_t start;
	uint32_t number; /* ascending, from 1 */
	uint32_t reserved0;
};

/* The log as it is now. struct_size is the caller's. */
struct mosaic_replication_log {
	uint32_t struct_size;
	uint32_t n_epochs;
	/* Ascending, the first not above begin. Valid until the plugin returns. */
	const struct mosaic_epoch *epochs;
	uint64_t begin, end;
	uint64_t durable;       /* bytes below survive power loss of this machine */
	/* Bytes below may have been acknowledged on the promise that other replicas have them: the
	 * highest VISIBLE of a plugin with that capability, saved now and then. 0: none. At a
	 * slave also what its master may still come back for. */
	uint64_t promised;
	uint64_t segment_bytes; /* segments begin at multiples of it */
};

/* The way to the log and to the network; valid until close() completed. Every call is [core]. */
struct mosaic_replication_port {
	uint32_t struct_size;
	uint32_t reserved0;
	void *ctx;

	/* ---- who this is ---- */

	const char *group; /* brokerName: what its replicas share */
	uint64_t replica;  /* permanent, unique in the group, from 1 */
	/* With automatic failover, a random number that changes at each start of the process,
	 * because a restarted replica may have lost bytes that it had acknowledged. */
	uint64_t incarnation;
	uint64_t store_caps; /* MOSAIC_STORE_CAP_...; for CRASH, see REPL-12 */

	/* ---- the log ---- */

	void (*log)(void *ctx, struct mosaic_replication_log *out);
	/* As mosaic_store_ops.read on the commit log. What comes from a disk has been compared with
	 * its checksums: E_CORRUPT and E_LOST say at read->offset and read->len what is damaged,
	 * which is never copied. */
	int32_t (*read)(void *ctx, uint64_t offset, uint32_t len, struct mosaic_read *read);
	void (*unpin)(void *ctx, struct mosaic_read *read);
	/* Bytes of another replica's log, at exactly the end; they may begin and end within a
	 * record, but are of one segment. An empty log begins at the first of them, which is then
	 * where a segment does. Returns how many of them are in the log now: fewer than len, also
	 * none, when there is no room for more. E_NOSPACE: the disk is full. E_INVAL: not the end,
	 * or these are no records. E_FATAL: the log is read-only. */
	int32_t (*append)(void *ctx, uint64_t at, const uint8_t *bytes, uint32_t len);
	/* Tells req once when an append that took less may take more; one at a time, and forgotten
	 * when close() is called. */
	void (*room)(void *ctx, struct mosaic_req *req);
	/* 0: bytes below sync->upto are durable. MOSAIC_PENDING: they are when it ends with 0, and
	 * log() says so. */
	int32_t (*sync)(void *ctx, struct mosaic_sync *sync);
	/* Slave: a new last epoch; it begins at the log's end, or below it when the log is empty.
	 * Durable when it is done; the core changes no role before. */
	int32_t (*add_epoch)(void *ctx, const struct mosaic_epoch *epoch, struct mosaic_req *req);
	/* Slave: the log must end at `upto` before it can follow. The core closes this instance,
	 * sets aside the bytes from `own` on, which no other replica need have, opens the log anew
	 * with epochs that begin below `upto`, and opens a new instance. Below begin: nothing is
	 * kept, and the new log is empty. The plugin does nothing more but close. */
	void (*cut_to)(void *ctx, uint64_t upto, uint64_t own, const char *why);

	/* ---- the network: as in transport.h; connections carry plain bytes ---- */

	/* Listens where the group expects this replica: the core sets the address. */
	int32_t (*listen)(void *ctx, struct mosaic_listen *listener, struct mosaic_error *error);
	void (*unlisten)(void *ctx, struct mosaic_listen *listener);
	int32_t (*connect)(void *ctx, struct mosaic_connect *req);
	uint8_t *(*reserve)(struct mosaic_conn *conn, uint32_t len);
	void (*commit)(struct mosaic_conn *conn, uint32_t len);
	int32_t (*send_span)(struct mosaic_conn *conn, struct mosaic_out_span *span);
	uint64_t (*pending)(const struct mosaic_conn *conn);
	void (*conn_close)(struct mosaic_conn *conn, int32_t flush, const char *why);
	void (*pause)(struct mosaic_conn *conn, int32_t on);

	/* ---- what the core wants to hear ---- */

	/* Status or a replica's state is another one (not its positions). It may run inside a call
	 * of the core, which asks for them later. */
	void (*changed)(void *ctx);

	/* ---- since 1.1 ---- */

	/* Makes the bytes below req->upto survive a kill of this process, without a sync, as
	 * mosaic_store_ops.write_out does. Returns MOSAIC_PENDING or an error. One request at a
	 * time. NULL if the store has no such function: the plugin then uses sync(). */
	int32_t (*write_out)(void *ctx, struct mosaic_sync *req);

	/* ---- since 1.2 ---- */

	/* Points to a random id that tells groups with the same name apart; may be NULL. The id
	 * is 0 until the replica has one, so read it at each handshake. If master and slave have
	 * different ids, the slave should neither copy nor truncate. */
	const uint64_t *group_id;

	/* ---- since 1.5 ---- */

	/* Slave: removes CRASH from store_caps for the rest of this instance, so that the store may
	 * write more cheaply. Call it if the master waits for sync() anyway. May be NULL. */
	void (*allow_buffering)(void *ctx);
};

/* The replicas that must all have what is acknowledged, when somebody outside decides it. Valid
 * during the call. While a change is not certain the set holds the old members and the new. */
struct mosaic_replica_set {
	uint32_t struct_size;
	uint32_t n;
	const uint64_t *replicas;     /* with this one */
	const uint64_t *incarnations; /* theirs: the acknowledgements of others do not count */
	uint32_t least;               /* with fewer members nothing more is acknowledged */
	uint32_t reserved0;
};

enum mosaic_replica_state {
	MOSAIC_REPLICA_AWAY = 0,     /* no connection */
	MOSAIC_REPLICA_GREETING = 1, /* connected; where it goes on is not agreed yet */
	MOSAIC_REPLICA_BEHIND = 2,   /* it copies, and does not count: too far behind */
	MOSAIC_REPLICA_LEVEL = 3,    /* it copies and counts */
	MOSAIC_REPLICA_STUCK = 4     /* it cannot go on by itself: `why` */
};

/* Another replica as this one sees it: all slaves that a master has seen, the master of a slave. */
struct mosaic_replica {
	uint32_t struct_size;
	uint32_t state; /* enum mosaic_replica_state */
	uint64_t replica, incarnation; /* 0: not known */
	uint64_t received, durable;    /* ends of what it has, as it said last */
	/* Master: when what the slave has by now was sent to it, as host->now_ns: so old is what it
	 * lacks. Slave: when the master was heard last. */
	uint64_t level_ns;
	char address[64];
	char why[192]; /* not copied now: why; or "" */
	/* Since 1.0. Master: the offset up to which this slave's copy counts for ACKABLE, also
	 * after the slave has disconnected. 0 until the slave reports on its latest connection. */
	uint64_t position;
	/* Since 1.4, optional. Master: the time from an append until `position` covers it, averaged
	 * over about one second, and the host->now_ns at which it was computed (0: never).
	 * Without them, automatic failover does not detect a slow slave. */
	uint64_t confirm_ns, measured_ns;
};

struct mosaic_replication_status {
	uint32_t struct_size;
	uint32_t role;    /* enum mosaic_role */
	uint32_t wanted;  /* so many other replicas must have a message before it is acknowledged */
	uint32_t counted; /* so many keep up now */
	uint32_t is_alone; /* 1: fewer than wanted, and acknowledged all the same, by an option */
	uint32_t reserved0;
	uint64_t ack_timeout_ns; /* so long may an answer wait for ACKABLE; 0: as for DURABLE */
	uint64_t n_sent, n_received; /* bytes of the log since open */
	/* Since 1.0. The smallest in-sync set that the plugin's options allow, including the
	 * master. With the capability SET it is at least 1, also before open(). */
	uint32_t minimum;
	uint32_t reserved1;
};

/* One instance lives as long as its log is open: watermarks only grow. */
struct mosaic_replication_ops {
	uint32_t struct_size;
	uint32_t reserved0;
	/* [main] */
	int32_t (*create)(const struct mosaic_host *host, const void *options,
			  struct mosaic_replication **out, struct mosaic_error *error);
	/* [core] start, in a role */
	int32_t (*open)(struct mosaic_replication *repl, const struct mosaic_replication_port *port,
			const struct mosaic_replication_role *role, struct mosaic_error *error);
	/* [core] once per run of the broker's own appends: the log now ends at `end` */
	void (*appended)(struct mosaic_replication *repl, uint64_t end);
	/* [core] another role, epoch or master from now on: nothing of the earlier one counts when
	 * it returns */
	int32_t (*role_changed)(struct mosaic_replication *repl,
				const struct mosaic_replication_role *role);
	/* [core] asynchronous: no connection, read or request is left when it completes. The log
	 * grows no more: slaves that keep up get the rest of it first, for some seconds at most */
	int32_t (*close)(struct mosaic_replication *repl, struct mosaic_req *req);
	/* [main] */
	void (*destroy)(struct mosaic_replication *repl);

	/* [core] out->struct_size is the caller's. Also before open(), for `wanted`. This and what
	 * follows may be NULL */
	void (*status)(const struct mosaic_replication *repl,
		       struct mosaic_replication_status *out);
	/* [core] the replicas that it knows, from 0, in the order of their numbers; E_NOTFOUND:
	 * there are no more */
	int32_t (*replica_at)(const struct mosaic_replication *repl, uint32_t index,
			      struct mosaic_replica *out);
	/* [core] master: who must have what is acknowledged, instead of a number of them. NULL: a
	 * number again. May be NULL: E_UNSUPPORTED */
	int32_t (*require)(struct mosaic_replication *repl, const struct mosaic_replica_set *set);

	/* ---- since 1.2 ---- */

	/* [core] Reports that the local log is durable below `upto`. The core calls it only if
	 * acknowledgements also wait for the flush: after open(), and whenever DURABLE advances. A
	 * master may then keep VISIBLE at or below `upto`. May be NULL. */
	void (*flushed)(struct mosaic_replication *repl, uint64_t upto);
};

#ifdef __cplusplus
}
#endif
#endif
