/* The lifetime of a request: it is decoded, its handler runs, and its calls complete. */
#include "decode.h"
#include "status.h"

#include <rocketmq.pb-c.h>

#define MAX_CLIENT_ID_BYTES 255
#define MAX_REQUESTS_PER_STREAM 16
/* The structs of a typical request and its call fit into the first block, beside its text. */
#define STRUCT_BYTES 2048u
/* Two bytes of input can decode to hundreds of bytes of structs, so their size is limited. */
#define MAX_STRUCT_BYTES (4u << 20)
#define MAX_STRUCT_BYTES_PER_INPUT_BYTE 64u
/* A call ends this long before the client's deadline, so that its status arrives in time. */
#define RESPONSE_MARGIN_NS (200 * GRPC_MS_NS)
/* A waiting call holds memory, so a distant deadline is shortened. */
#define MAX_CALL_NS (60 * GRPC_SECOND_NS)

/* Precedes each call in the arena. */
struct grpc_pending_call {
	struct grpc_request *request;
	grpc_done_fn *done;
};

static bool is_poll(const struct grpc_request *r)
{
	return r->stream->method->request_type == &mq__receive_request__descriptor;
}

static void charge(struct grpc_request *r, uint64_t n_bytes)
{
	grpc_memory_add(r->stream->connection, n_bytes);
	r->stream->gateway->running_bytes += n_bytes;
	if (is_poll(r))
		r->stream->gateway->polling_bytes += n_bytes;
	r->stream->request_bytes += n_bytes;
	r->charged_bytes += n_bytes;
}

void grpc_request_release(struct grpc_request *r)
{
	struct grpc_stream *s = r->stream;
	struct mosaic_gateway *g = s->gateway;
	if (--r->n_references > 0)
		return;
	s->request_bytes -= r->charged_bytes;
	g->running_bytes -= r->charged_bytes;
	if (is_poll(r))
		g->polling_bytes -= r->charged_bytes;
	grpc_memory_release(g, s->connection, r->charged_bytes);
	grpc_arena_free(&r->arena);
	g->host->free(g->host, r);
	s->n_requests--;
	g->n_requests--;
	if (s->n_requests == 0 && s->client && !s->is_authenticated)
		grpc_client_detach(s);
	grpc_wake_if_closing(g);
	if (s->method->is_streaming && s->input.is_done && s->n_requests == 0)
		grpc_finish(s, GRPC_TRAILER_OK, NULL);
	grpc_stream_collect(s);
}

void *grpc_request_alloc(struct grpc_request *r, size_t size)
{
	void *memory = grpc_arena_alloc(&r->arena, size);
	if (!memory)
		grpc_finish(r->stream, GRPC_TRAILER_RESOURCE_EXHAUSTED,
			    "the broker is out of memory");
	return memory;
}

static void on_call_done(struct mosaic_gateway_call *call)
{
	const struct grpc_pending_call *pending = call->data;
	struct grpc_request *r = pending->request;
	struct grpc_stream *s = r->stream;
	struct mosaic_gateway *g = s->gateway;
	struct grpc_connection *c = s->connection;
	if (s->send == call)
		s->send = NULL;
	if (call->outcome == MOSAIC_OUTCOME_OK) {
		s->is_authenticated = s->is_trusted = true;
		s->client->trusted_serial = s->connection_serial;
	}
	if (pending->done)
		pending->done(r, call);
	grpc_clients_burst(g, NULL);
	grpc_request_release(r);
	if (c)
		grpc_flush(c);
}

/* Returns 0 if the client has no deadline. A short deadline has a margin of one tenth. */
static uint64_t call_timeout_ns(const struct grpc_stream *s)
{
	uint64_t left_ns = grpc_time_left_ns(s);
	left_ns -= left_ns / 10 < RESPONSE_MARGIN_NS ? left_ns / 10 : RESPONSE_MARGIN_NS;
	return left_ns < MAX_CALL_NS ? left_ns : MAX_CALL_NS;
}

void *grpc_request_call(struct grpc_request *r, size_t size, grpc_done_fn *done)
{
	struct grpc_stream *s = r->stream;
	if (!s->client->handle) {
		grpc_finish(s, GRPC_TRAILER_UNAVAILABLE,
			    "the gateway has closed this client's session; try again");
		return NULL;
	}
	struct grpc_pending_call *pending = grpc_request_alloc(r, sizeof(*pending) + size);
	if (!pending)
		return NULL;
	*pending = (struct grpc_pending_call){ r, done };
	struct mosaic_gateway_call *call = memset(pending + 1, 0, size);
	call->struct_size = (uint32_t)size;
	call->done = on_call_done;
	call->data = pending;
	call->credentials = s->metadata.credentials;
	/* No response waits for a call without `done`. The deadline of a Telemetry stream limits
	 * the whole stream, not one command. */
	if (done && !s->method->is_streaming)
		call->timeout_ns = call_timeout_ns(s);
	r->n_references++;
	grpc_clients_burst(s->gateway, s->client);
	return call;
}

static bool decode(struct grpc_request *r, const uint8_t *bytes, uint32_t len)
{
	/* The message's texts point into this copy, for which the first block has space. */
	struct mosaic_slice copy = { memcpy(grpc_arena_alloc(&r->arena, len), bytes, len), len };
	size_t proportional = (size_t)len * MAX_STRUCT_BYTES_PER_INPUT_BYTE + 8 * STRUCT_BYTES;
	r->arena.max_bytes = len + (proportional < MAX_STRUCT_BYTES ? proportional
								    : MAX_STRUCT_BYTES);
	r->message = grpc_decode(&r->arena, r->stream->method->request_type, copy);
	r->arena.max_bytes = 0;
	if (!r->message)
		grpc_finish(r->stream, GRPC_TRAILER_INVALID_ARGUMENT,
			    "the request is not valid protobuf, or has too many fields");
	return r->message;
}

static bool identify_client(struct grpc_request *r)
{
	struct grpc_stream *s = r->stream;
	struct mosaic_slice id = grpc_metadata_get(&s->metadata, GRPC_HEADER_CLIENT_ID);
	if (s->client)
		return true;
	if (id.len == 0 || id.len > MAX_CLIENT_ID_BYTES || !grpc_is_printable(id))
		return grpc_respond_status(r, GRPC_NO_CLIENT_ID,
					   "the header \"x-mq-client-id\" must contain 1 to 255 "
					   "bytes of printable text");
	return grpc_client_attach(s, id) ||
	       grpc_respond_status(r, GRPC_BUSY,
				   "the gateway has reached its limit of clients (distinct "
				   "client ids)");
}

static void on_authenticated(struct grpc_request *r, struct mosaic_gateway_call *call)
{
	struct grpc_stream *s = r->stream;
	if (call->outcome != MOSAIC_OUTCOME_OK) {
		grpc_refuse_login(r, call);
		return;
	}
	/* A producer is closed if its old Telemetry stream ends while the new one waits here. */
	if (!s->client->handle && s->connection && s->n_requests == 1)
		grpc_client_detach(s);
	if (identify_client(r))
		s->method->handle(r);
}

static void handle(struct grpc_request *r)
{
	struct grpc_stream *s = r->stream;
	if (s->is_authenticated || !s->method->changes_client) {
		s->method->handle(r);
		return;
	}
	struct mosaic_gateway_call *call = grpc_request_call(r, sizeof(*call), on_authenticated);
	if (call)
		GRPC_CALL(r, authenticate, call);
}

static struct grpc_request *create(struct grpc_stream *s, uint32_t len)
{
	struct mosaic_gateway *g = s->gateway;
	size_t block_bytes = len + STRUCT_BYTES;
	struct grpc_request *r = g->host->alloc(g->host, sizeof(*r) + block_bytes);
	if (!r)
		return NULL;
	*r = (struct grpc_request){ .stream = s, .n_references = 1 };
	r->arena = (struct grpc_arena){ .host = g->host, .next = (uint8_t *)r->first_block,
					.free_bytes = block_bytes };
	charge(r, len);
	s->n_requests++;
	g->n_requests++;
	return r;
}

void grpc_request_start(struct grpc_stream *s, const uint8_t *bytes, uint32_t len)
{
	if (s->n_requests >= MAX_REQUESTS_PER_STREAM) {
		grpc_finish(s, GRPC_TRAILER_RESOURCE_EXHAUSTED,
			    "this gRPC stream has too many requests in progress");
		return;
	}
	/* A response can repeat most of its request, so small responses need a limit too. */
	if (s->connection->response_bytes > GRPC_CONNECTION_WINDOW &&
	    !grpc_memory_allows_response(s->connection)) {
		grpc_finish(s, GRPC_TRAILER_RESOURCE_EXHAUSTED,
			    "too many earlier responses are still unread; read those responses and "
			    "try again");
		return;
	}
	struct grpc_request *r = create(s, len);
	if (!r) {
		grpc_finish(s, GRPC_TRAILER_RESOURCE_EXHAUSTED, "the broker is out of memory");
		return;
	}
	if (decode(r, bytes, len) && identify_client(r))
		handle(r);
	charge(r, r->arena.allocated_bytes);
	grpc_request_release(r);
}
