/*
 * A test client that shares no code with the broker: it uses sockets, JSON frames and jansson.
 * Every wait fails the test after WAIT_MS. support/launcher.h starts the broker.
 */
#ifndef ROBUST_H
#define ROBUST_H

#include "support/launcher.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <cmocka.h>
#include <jansson.h>

/* ---- client.c ---- */

struct client {
	int fd;
	int32_t opaque;
	uint8_t *in; /* [at, len) is not used yet */
	size_t at, len, size;
	const char *props; /* of what client_send sends, as on the wire; NULL: none */
};

struct answer {
	int32_t code, opaque;
	const char *remark; /* never NULL */
	json_t *header;
	const uint8_t *body; /* in the client's buffer: until the next answer */
	size_t body_len;
};

int dial(uint16_t port); /* a connected socket */
void client_open(struct client *c, uint16_t port);
void client_close(struct client *c);
void client_bytes(struct client *c, const void *bytes, size_t len);
/* A frame with this header text. */
void client_frame(struct client *c, const char *header, size_t header_len, const void *body,
		  size_t body_len);
/* Fields "key", "value", ..., NULL. Returns the opaque. */
int32_t client_request(struct client *c, int32_t code, const void *body, size_t body_len, ...)
	__attribute__((sentinel));
/* 1: the next frame; 0: the other side has closed; -1: nothing came in time. */
int client_next(struct client *c, struct answer *a, int timeout_ms);
void answer_free(struct answer *a);
const char *answer_field(const struct answer *a, const char *key); /* or NULL */

/* client_request and its answer, which must come. */
int32_t client_call(struct client *c, struct answer *a, int32_t code, const void *body,
		    size_t body_len, ...) __attribute__((sentinel));

/* SEND_MESSAGE_V2 to a topic that is made when it is not there (4 queues). */
int32_t client_send(struct client *c, const char *topic, int queue, const void *body, size_t len);
/* The same and its answer's code; *offset may be NULL. */
int32_t client_send_wait(struct client *c, const char *topic, int queue, const void *body,
			 size_t len, int64_t *offset);
/* Everything of a queue that is there: body of each, dense offsets checked. Returns its end.
 * The callback may be NULL. */
int64_t client_pull_all(struct client *c, const char *topic, int queue,
			void (*each)(void *ctx, int64_t offset, const uint8_t *body, uint32_t len),
			void *ctx);
/* A new client sends and pulls one message: the broker serves. */
void check_serves(uint16_t port);

uint64_t now_ns(void);
uint64_t get64(const uint8_t *p);
uint32_t get32(const uint8_t *p);
void put32(uint8_t *p, uint32_t v);
void put64(uint8_t *p, uint64_t v);
/* Raises RLIMIT_NOFILE of this program to n; false with a printed reason. */
bool raise_nofile(uint64_t n);

#endif
