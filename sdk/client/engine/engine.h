/*
 * What runs on a client's thread: routes, brokers, heartbeats, requests to brokers and those of
 * brokers to us, over one dialer. Knows no thread and no clock but its host's, so that it runs
 * under a test's. All [core], which is the client's thread.
 *
 * For other threads: client.h (client_post, client_task).
 */
#ifndef CLIENT_ENGINE_H
#define CLIENT_ENGINE_H

#include "base/local_network.h"
#include "base/buf.h"
#include "base/err.h"
#include "engine/balancer.h"
#include "dispatch/row.h"
#include "rpc/call.h"
#include <mosaic/client.h>
#include <stdatomic.h>

#define ENGINE_NAMESRV_MAX 16
#define ENGINE_QUEUES_MAX 65536 /* of a topic, and of one kind */
#define ENGINE_BROKERS_MAX 1024
#define BROKER_NAME_MAX 127
#define BROKER_ADDRESSES_MAX 16
#define ENGINE_TABLES 4
#define ENGINE_INSTANCE_MAX 1000 /* brokers accept client ids of up to 1024 bytes */
#define ENGINE_ADDRESS_MAX 264 /* "host:port": host names have up to 253 characters */

struct json_writer;

/* Cuts what does not fit. For every message: a formatted print costs ten times as much. */
static inline void text_copy(char *out, size_t room, struct mosaic_slice text)
{
	size_t len = text.len < room ? text.len : room - 1;
	if (len > 0)
		memcpy(out, text.ptr, len);
	out[len] = '\0';
}

/* For mosaic_client_metrics. Relaxed counters: nothing is published through them. */
struct numbers {
	_Atomic uint64_t bytes_held, sent, send_errors, send_retries, pulled, consumed;
	_Atomic uint64_t consume_errors, sent_back, route_asks, heartbeats, requests;
	_Atomic uint64_t request_errors, acknowledged, traces_lost;
	_Atomic uint32_t connections;
};

static inline void number_add(_Atomic uint64_t *number, uint64_t n)
{
	atomic_fetch_add_explicit(number, n, memory_order_relaxed);
}

struct engine {
	const struct mosaic_host *host;
	struct dialer dialer;
	struct dialer *extra_dialers; /* share the sends with `dialer` (extra_connections.h) */
	uint32_t n_extra_dialers;
	struct peer_handler handler;
	const struct signer *signer; /* NULL: requests are not signed */
	uint64_t next_denial_ns;     /* no denied request is logged before this time */
	char client_id[ENGINE_INSTANCE_MAX + sizeof("255.255.255.255@")];
	char local_network[LOCAL_NETWORK_BYTES]; /* empty: only advertised addresses are used */
	char *namesrv[ENGINE_NAMESRV_MAX];
	uint32_t n_namesrv, namesrv_at; /* the one that answered last */
	uint64_t refresh_ns, heartbeat_ns;
	struct map routes;    /* topic -> struct route */
	struct map brokers;   /* name -> struct known_broker */
	struct map addresses; /* one permanent copy of each address and zone: text -> text */
	uint64_t routed_ns;   /* when a NameServer last said where a topic is */
	struct mosaic_timer refresh, beat, missing;
	struct list asks;      /* struct ask.link */
	struct list broker_requests; /* struct broker_request.link */
	struct list watches;   /* struct route_watch.link */
	struct list producers; /* struct beat_producer.link */
	struct list consumers; /* struct beat_consumer.link */
	struct list checkers;  /* struct checker.link, for code 39 */
	struct list lite_sets; /* struct lite_set.link, for NOTIFY_UNSUBSCRIBE_LITE */
	struct map requests;   /* correlation id -> struct reply_wait, for code 326 */
	struct {
		const struct request_row *rows;
		uint32_t n_rows;
	} served[ENGINE_TABLES]; /* what brokers may ask of us */
	uint32_t n_served;
	void (*greet)(struct engine *e, struct peer *peer); /* before the first request to it */
	struct numbers numbers;
	bool honours_from; /* see mosaic_tool_honour_from() */
	bool is_closing;
	bool is_shared; /* see sharing.h; constant after the start, so any thread may read it */
};

/* One of the independent objects that share an engine. All zero at first. */
struct engine_user {
	struct map topics; /* whose routes have been fetched for it; the values mean nothing */
	bool is_canceled;
};

/* Replaces the NameServer addresses, or returns MOSAIC_E_INVAL and keeps them. */
NODISCARD int engine_set_namesrv(struct engine *e, const char *namesrv, struct mosaic_error *err);
/* namesrv: "a:1;b:2". 0 or E_INVAL. */
NODISCARD int engine_init(struct engine *e, const struct mosaic_host *host, const char *namesrv,
			  uint64_t refresh_ns, uint64_t heartbeat_ns, const char *client_id,
			  struct mosaic_error *err);
void engine_dial_with(struct engine *e, const struct mosaic_transport_ops *ops,
		      struct mosaic_transport *transport);
/* Ends all asks and route waits (E_CANCELED), closes connections; then the transport is closed. */
void engine_close(struct engine *e);
void engine_free(struct engine *e); /* also after an engine_init that failed */

/* ---- brokers and routes (route.c) ---- */

/* Known for as long as the engine lives; a pointer may be kept. */
struct known_broker {
	char name[BROKER_NAME_MAX + 1];
	struct {
		int64_t id;                /* 0: the master */
		const char *text;          /* the engine's */
	} addresses[BROKER_ADDRESSES_MAX]; /* by id, as routes said last */
	uint32_t n_addresses;
	bool is_stand_in;  /* the one with id 0 is a slave whose master is gone */
	bool may_stand_in; /* Apache RocketMQ's NameServer may list a slave with id 0, unmarked */
	const char *zone;  /* owned by the engine; "" if the broker has none */
	uint32_t n_asked;  /* messages under way to it */
	uint32_t last_connection; /* the ask.connection of the last send */
	uint64_t seen_ns;  /* in a route */
	uint64_t avoid_ns; /* sends go elsewhere until then, where there is an elsewhere */
};

struct known_broker *broker_find(struct engine *e, const char *name); /* NULL: in no route so far */
/* "host:port", NULL when there is none. id 0: the master. */
const char *broker_address(const struct known_broker *b, int64_t id);
/* The master, else any slave. For reading. */
const char *broker_address_any(const struct known_broker *b);

struct route_queue {
	struct known_broker *broker;
	int32_t id;
};

/* A topic. Queues are sorted by broker name and id, as Java's clients sort them; writes of a topic
 * with an order configuration are as that has them, also those of brokers without an address;
 * writes of a static topic are its logical queues. */
struct route {
	struct engine *engine;
	char *topic;
	struct route_queue *writes; /* that may be written; else their brokers have a master */
	struct route_queue *reads;  /* that may be read */
	uint32_t n_writes, n_reads;
	struct queue_view view; /* of writes, when a balance plugin wants to see them */
	bool is_default; /* not made yet: writes are those of TBW102, reads are none */
	bool is_pinned; /* is refreshed even while it is unused */
	/* the rest is route.c's, next is send.c's */
	bool wants_default, asks_default, is_asking, lacks_master, may_lack_master;
	bool is_hasty, was_cut_short; /* this round leaves a silent NameServer early; it has */
	uint32_t n_tried, at; /* NameServers in this round; the one that is asked */
	uint32_t n_lost_from; /* queues that there were before some were lost; 0: none were */
	uint32_t n_again;     /* times it was asked for since */
	struct mosaic_timer again;
	struct mosaic_timer patience; /* of the first uses that the cached route could serve */
	bool is_overdue;              /* that timer has fired, and every lookup since has failed */
	uint32_t n_unused; /* periods in which nobody asked for it */
	uint64_t asked_ns, body_hash;
	uint64_t next, first; /* turns of the balance plugin; where the default one begins */
	struct list waits;
	struct ask *ask;
	char namesrv[ENGINE_ADDRESS_MAX]; /* of `ask`; a copy, because the list can be replaced */
};

/* status 0: the route has queues of the kind that is wanted; lent during done(), which runs once
 * and may run inside route_get. Else MOSAIC_E_NOTFOUND, MOSAIC_E_CLOSED (no NameServer answers),
 * MOSAIC_E_DENIED, MOSAIC_E_CANCELED, and the route as it is or NULL. */
struct route_wait {
	struct list link;
	void (*done)(struct route_wait *wait, struct route *route, int status, const char *why);
	void *data;
	int os_errno; /* out: of the last request to a NameServer, as in struct ask */
	bool for_write; /* set before route_get: takes the queues of TBW102 for a new topic */
	bool is_anew;   /* the same: what is known was wrong, so a new answer is waited for */
	/* May be NULL. A user's first wait for a topic requests a fresh route, and accepts the
	 * cached one only if the response is overdue. */
	struct engine_user *user;
};
void route_get(struct engine *e, const char *topic, struct route_wait *wait);
void route_wait_cancel(struct route_wait *wait); /* ends without done(); no-op when not waiting */
/* What is known now, or NULL; asks nobody. */
struct route *route_peek(struct engine *e, const char *topic);
/* Requests the route in the background, unless that has just been done. */
void route_refresh(struct engine *e, const char *topic);

/* Hears of every route that has changed, after who waits for it. */
struct route_watch {
	struct list link;
	void (*changed)(struct route_watch *watch, struct route *route);
	void *data;
};
void route_watch_start(struct engine *e, struct route_watch *watch);
void route_watch_stop(struct route_watch *watch);

/* For engine.c */
void routes_refresh(struct mosaic_timer *timer);
void routes_cancel(struct engine *e);
void route_free(struct route *r);

/* ---- one request to a broker or NameServer (ask.c) ---- */

/* The body of a heartbeat without groups, which needs no permission and registers nothing. */
#define ASK_PROBE_BODY(client_id) \
	"{\"clientID\":\"" client_id "\",\"consumerDataSet\":[],\"producerDataSet\":[]}"

/*
 * Storage is the caller's until done(), which runs exactly once, last of all that is done with it,
 * and may free it. It runs inside engine_ask only when the engine is closing or the address is
 * nonsense.
 */
struct ask {
	/* the caller's: zero the struct, set these */
	int32_t code;
	bool is_oneway; /* done() when it is written, without a response */
	bool is_probe;  /* a heartbeat that does not replace the client's own */
	bool is_quiet;  /* to a NameServer: the connection needs no heartbeat first */
	bool may_repeat; /* breaks with E_CLOSED when its connection is left (call_leave) */
	bool accepts_parts; /* rpc/parts.h; the timeout then applies to each part */
	uint32_t connection; /* 0: the usual one; otherwise extra_dialers[connection - 1] */
	size_t room;    /* for the fields: the sum of HEADER_FIELD_ROOM */
	struct mosaic_slice body; /* borrowed until done() */
	void (*fill)(struct ask *ask, struct header_writer *w); /* header_put...; may be NULL */
	void (*done)(struct ask *ask);
	void *data;

	/* in done() */
	int status; /* 0, E_CLOSED (not reached, or broke), E_TIMEOUT, E_AGAIN (the other side does
		     * not read), E_LIMIT (room was too small), E_CANCELED */
	const struct header *response; /* status 0 and not oneway; look at response->code */
	struct mosaic_slice answer;    /* body of the response */
	bool is_new_there; /* the connection replaced another one a short while ago: the other side
			    * may have started again, and know little yet */
	bool was_written;  /* the server may have executed the request */
	char why[256];     /* when status is not 0 */
	int os_errno;      /* with why: ECONNRESET, EPROTO (rejected by TLS) or 0 */

	/* the engine's */
	struct engine *engine;
	struct list link;
	struct dial_wait dial;
	struct call call;
	struct mosaic_timer timer;
	uint64_t due_ns;
	bool was_sent_away;
	const char *address;
};
/* To reach a broker by name, use broker_request.h instead.
 * address: lives until done(), as those of brokers and NameServers do. */
void engine_ask(struct engine *e, struct ask *ask, const char *address, uint64_t timeout_ns);
/* Ends now with E_CANCELED (done runs inside). No-op when it does not wait. */
void ask_cancel(struct ask *ask);
static inline bool ask_waits(const struct ask *ask) { return ask->link.next != NULL; }
/* Sends and forgets: text fields as name, value, ..., NULL. */
void engine_tell(struct engine *e, const char *address, int32_t code, struct mosaic_slice body, ...)
	__attribute__((sentinel));

/* ---- what brokers know of us (heartbeat.c) ---- */

struct beat_producer {
	struct list link;
	const char *name;
};

struct beat_consumer {
	struct list link;
	const char *name;
	const char *type;  /* CONSUME_PASSIVELY, CONSUME_ACTIVELY, CONSUME_POP */
	const char *model; /* CLUSTERING, BROADCASTING */
	const char *from;  /* CONSUME_FROM_LAST_OFFSET ... */
	/* Writes the objects of subscriptionDataSet (the array is open). */
	void (*subscriptions)(struct beat_consumer *group, struct json_writer *w);
	void *data;
};

/* Joining tells all known brokers at once; every new connection to a broker begins with a
 * heartbeat. Leaving sends UNREGISTER_CLIENT to those that are connected. The struct is the
 * caller's. */
void producer_group_join(struct engine *e, struct beat_producer *group);
void producer_group_leave(struct engine *e, struct beat_producer *group);
void consumer_group_join(struct engine *e, struct beat_consumer *group);
void consumer_group_leave(struct engine *e, struct beat_consumer *group);
/* A heartbeat to all brokers now; after a change of subscriptions. */
void engine_beat(struct engine *e);
/* For engine.c */
void heartbeat_tick(struct mosaic_timer *timer);
void heartbeat_missing(struct mosaic_timer *timer);
void heartbeat_lost(struct engine *e); /* a broker does not hear us: it does soon, if it is there */
void heartbeat_greet(struct engine *e, struct peer *peer);

/* ---- requests of brokers to us (incoming.c) ---- */

/* Brokers are answered by this table from now on; service is the engine. No-op when they are
 * already. What is in no table is answered with code 3. */
void engine_serve(struct engine *e, const struct request_row *rows, uint32_t n_rows);
/* For engine.c: as peer_handler.request; ctx is the engine. */
void incoming(void *ctx, struct request *req);

#endif
