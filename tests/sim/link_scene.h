/*
 * The relay's links without brokers. The test plays one client, the masters and the link pool, and
 * so decides when each link opens, responds and breaks. Every scene ends with a check for leaks.
 *
 * Each connection has a transcript with one word per frame that the relay has written to it:
 *
 *   request    OPAQUE[:oneway][:delayed], or "call" for a master's request that needs a response
 *   response   OPAQUE:ok, :part, :busy, :broken (RELAY_BROKEN_REMARK) or :error
 *
 * The client's transcript also has the relay's callbacks: OPAQUE:local, OPAQUE:collected and
 * OPAQUE:uncollected.
 */
#ifndef SIM_LINK_SCENE_H
#define SIM_LINK_SCENE_H

#include "relay/relay_link.h"
#include "support/cases.h"
#include "wire/codes.h"

#define CLIENT (&scene.client)
#define MASTER (scene.master)
#define SEND REQ_SEND_MESSAGE_V2
#define UNLOCK REQ_UNLOCK_BATCH_MQ
#define ONEWAY (1 << 24) /* added to a request code */
#define HEARTBEAT_OPAQUE 99
#define FRAME_BYTES 4096
#define NOT_OPEN_REMARK "the broker is not open"

struct wire {
	const struct mosaic_conn_events *events;
	void *user;
	struct mosaic_timer closing;
	char transcript[512];
	struct header last; /* of the last frame, without its fields */
	uint32_t n_frames;
	uint64_t unsent_bytes; /* the test sets this and `is_full` */
	bool is_full, is_paused, is_closed, was_flushed;
};

struct link_scene {
	struct relay_links relay;
	struct wire client;
	struct wire *master; /* the newest link */
	struct peer *client_peer;
	const char *master_address;
	int32_t client_version;
	bool has_heartbeat;
	struct link_opening *opening; /* the link that waits in the pool, or NULL */
	char opening_address[32];
	struct header introduction; /* of the newest link */
	uint32_t n_waits, n_refusals, n_calls; /* callbacks is_waiting() and calls_client() */
};

extern struct link_scene scene;

int scene_begin(void **state);
int scene_end(void **state);
#define SCENE(name) cmocka_unit_test_setup_teardown(name, scene_begin, scene_end)

/* Runs the following statement in a new scene for each value. */
#define FOR_EACH(value, ...)                                                                       \
	for (int32_t values[] = { __VA_ARGS__ }, n_done = 0, value;                                \
	     n_done < (int32_t)ARRAY_LEN(values) && (value = values[n_done], true);                \
	     n_done++, scene_end(NULL), scene_begin(NULL))

void pass_ms(uint64_t ms);

/* Compares the transcript, and empties it. */
#define EXPECT(wire, words)                                                                        \
	do {                                                                                       \
		assert_string_equal((wire)->transcript, words);                                    \
		(wire)->transcript[0] = '\0';                                                      \
	} while (0)

/* Returns a request of the client, which is valid until the next call. */
struct request *request_of(int32_t opaque, int32_t code);
/* Returns the result of relay_link_send(). */
bool try_request(int32_t opaque, int32_t code, enum relay_mode mode);
/* Uses the mode that a broker selects for the code. */
void request(int32_t opaque, int32_t code);
bool request_if_open(int32_t opaque, int32_t code);
void disconnect_client(void);

/* Waits up to 300 ms for the relay to request a link. */
void await_opening(void);
/* Marks the waiting link as one that has left the pool's queue. */
void introduce_link(void);
/* Waits for a link, and ends its opening. `code` is the response to MOSAIC_RELAY, or -1. */
void end_opening(int32_t code, bool has_connection);
void accept_link(void);
/* Opens a link with a request, and empties the transcripts. */
void open_link(void);
void break_link(void);

/* Writes up to FRAME_BYTES, and returns the length. `reason` and `remark` may be NULL. */
uint32_t encode(uint8_t *frame, const struct header *h, const char *reason, const char *remark);
/* Passes such a frame to the relay. */
void receive(struct wire *from, const struct header *h, const char *reason, const char *remark);
void respond(int32_t opaque);
/* Refuses a request as a master does that gives up its role. */
void refuse(int32_t opaque);

#endif
