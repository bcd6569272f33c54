/*
 * A link to another master, on the broker's own transport.
 *
 * The link begins with MOSAIC_RELAY, signed as the node user, which names the client's address and
 * user. The master then applies its own access rules to that user. Apache RocketMQ does not know
 * that request, so every request to such a master is signed as the node user instead.
 *
 * Failure modes: a link that cannot connect, is refused, breaks or stays silent ends, and its
 * master becomes a suspect.
 */
#include "base/err.h"
#include "base/mem.h"
#include "gateway/link.h"
#include "gateway/rights.h"
#include "rpc/node_transport.h"
#include "wire/codes.h"
#include "wire/frame.h"
#include <stdlib.h>

#define OPEN_TIMEOUT_NS (1500 * MS_NS) /* leaves a call time to try another master */
#define SUSPECT_AFTER_NS (500 * MS_NS) /* of silence; sends then prefer other masters */
#define REMOTE_LINK_MAGIC OBJECT_WORD('g', 'l', 'n', 'k')

struct remote_link {
	uint32_t magic;
	struct gw_link link;
	char *address;
	const struct mosaic_transport_ops *ops;
	const struct signer *signer; /* NULL once the master knows the client's user */
	struct mosaic_connect connect;
	struct mosaic_error err;
	struct mosaic_conn *conn;
	struct mosaic_timer opening;
	uint64_t quiet_since_ns; /* the last tick with a new frame or without an overdue response */
};

static struct remote_link *of_link(struct gw_link *link)
{
	return CONTAINER_OF(link, struct remote_link, link);
}

static void remote_free(struct remote_link *r)
{
	link_fini(&r->link);
	free(r->address);
	r->magic = 0;
	free(r);
}

static void fail(struct remote_link *r, const char *why)
{
	if (!r->link.has_ended)
		suspect_add(r->link.port, r->link.broker);
	link_end(&r->link, why);
}

static bool remote_send(struct gw_link *link, struct outgoing *o)
{
	struct remote_link *r = of_link(link);
	const struct header *h = &o->req.header;
	struct mosaic_slice body = o->req.body;
	struct header_writer w;
	size_t room = HEADER_ROOM + header_copy_room(h) + HEADER_FIELD_ROOM(6, h->remark.len) +
		      (r->signer ? signature_room(r->signer) : 0);
	if (room + body.len > FRAME_MAX)
		return false;
	uint8_t *memory = r->ops->reserve(r->conn, (uint32_t)(room + body.len));
	if (!memory)
		return false;
	header_begin(&w, memory, room, h->serialize, h->code, h->opaque, h->flag, h->language,
		     h->version);
	header_put_all(&w, h);
	header_put_remark(&w, h->remark);
	if (r->signer && !header_is_response(h))
		signature_put(&w, body, r->signer);
	uint32_t used = header_end(&w, (uint32_t)body.len);
	if (used == 0)
		return false;
	if (body.len > 0)
		memcpy(memory + used, body.ptr, body.len);
	r->ops->commit(r->conn, used + (uint32_t)body.len);
	return true;
}

/* While the link connects, on_connected() closes the connection. */
static void remote_close(struct gw_link *link)
{
	struct remote_link *r = of_link(link);
	link->port->host->timer_stop(link->port->host, &r->opening);
	if (r->conn)
		r->ops->conn_close(r->conn, 0, "the gateway no longer needs the connection");
}

static bool has_request_due(const struct gw_link *link, uint64_t by_ns)
{
	LIST_FOR (it, &link->requests)
		if (LIST_ENTRY(it, struct gw_job, in_link)->response_due_ns <= by_ns)
			return true;
	return false;
}

static void remote_tick(struct gw_link *link, uint64_t now_ns)
{
	struct remote_link *r = of_link(link);
	if (r->quiet_since_ns == 0 || !has_request_due(link, now_ns))
		r->quiet_since_ns = now_ns;
	else if (now_ns - r->quiet_since_ns > LINK_SILENCE_NS)
		fail(r, "the destination broker stopped responding to the gateway");
	else if (has_request_due(link, now_ns - SUSPECT_AFTER_NS))
		suspect_add(link->port, link->broker);
}

static const struct link_ops remote_ops = { .send = remote_send,
					    .close = remote_close,
					    .tick = remote_tick };

/* ---- opening ---- */

static void send_handshake(struct remote_link *r)
{
	const struct session *session = r->link.session;
	struct outgoing o;
	/* The other master would assume that the client has the current secret. */
	if (!session_may_connect(session)) {
		link_end(&r->link, "the client's credentials are no longer valid");
		return;
	}
	outgoing_begin(&o, REQ_MOSAIC_RELAY);
	outgoing_put_str(&o, "clientAddress", session->client->address.ip_len > 0
						      ? session->client->address.text
						      : "0.0.0.0:0");
	outgoing_put_str(&o, "clientUser", session->user);
	outgoing_put_str(&o, "clientIsLocal", session->is_local ? "true" : "");
	if (!remote_send(&r->link, &o))
		fail(r, "the connection has closed");
}

static void log_refusal(const struct remote_link *r, const struct header *h)
{
	struct mosaic_gateway_port *port = r->link.port;
	if (peer_log_takes(&port->log, port->host))
		LOG_WARN(port->host, "gateway_not_admitted",
			 "broker=%s address=%s reason=\"%.*s\" text=\"the other broker refused the "
			 "connection on which this gateway forwards calls; set 'access.nodeUser' "
			 "to the same super user at both brokers\"",
			 r->link.broker, r->address, SLICE_ARG(h->remark));
}

static void on_handshake_response(struct remote_link *r, const struct header *h)
{
	struct mosaic_gateway_port *port = r->link.port;
	if (h->code == RES_NO_PERMISSION) {
		log_refusal(r, h);
		fail(r,
		     "the destination broker rejected the gateway's credentials: set the option "
		     "\"access.nodeUser\" to the same super user at both brokers");
	} else if (h->code != RES_SUCCESS && h->code != RES_REQUEST_CODE_NOT_SUPPORTED) {
		fail(r, "the destination broker is not ready to serve as a master");
	} else {
		r->link.is_open = true;
		r->link.is_mosaic = h->code == RES_SUCCESS;
		r->signer = r->link.is_mosaic ? NULL : r->signer;
		port->host->timer_stop(port->host, &r->opening);
		job_resume_all(&r->link.waiters);
	}
}

static void on_frame(void *user, struct mosaic_conn *conn, uint8_t *frame, uint32_t len)
{
	struct remote_link *r = OBJECT_OF(user, remote_link, REMOTE_LINK_MAGIC);
	struct header h;
	struct mosaic_slice body;
	(void)conn;
	r->quiet_since_ns = 0;
	bool is_intact = true;
	if (r->link.is_open) {
		is_intact = link_receive(&r->link, frame, len);
	} else if (!r->link.has_ended) {
		is_intact = frame_decode(frame, len, &h, &body) == 0;
		if (is_intact && header_is_response(&h))
			on_handshake_response(r, &h);
	}
	if (!is_intact)
		fail(r, "the destination broker sent a corrupt frame to the gateway");
}

static void ignore_event(void *user, struct mosaic_conn *conn)
{
	(void)user;
	(void)conn;
}

static void on_closed(void *user, struct mosaic_conn *conn, int32_t status, const char *why)
{
	struct remote_link *r = OBJECT_OF(user, remote_link, REMOTE_LINK_MAGIC);
	(void)conn;
	(void)status;
	r->conn = NULL;
	fail(r, why);
	remote_free(r);
}

static const struct mosaic_conn_events events = { .struct_size = sizeof(events),
						  .frame = on_frame,
						  .burst_end = ignore_event,
						  .writable = ignore_event,
						  .closed = on_closed };

static void on_connected(struct mosaic_req *req)
{
	struct remote_link *r = OBJECT_OF(req->data, remote_link, REMOTE_LINK_MAGIC);
	if (req->status != 0) {
		on_closed(r, NULL, req->status,
			  r->err.text[0] ? r->err.text : status_text(req->status));
		return;
	}
	r->conn = r->connect.conn;
	if (r->link.has_ended)
		remote_close(&r->link);
	else
		send_handshake(r);
}

static void on_open_timeout(struct mosaic_timer *timer)
{
	fail(timer->data, "the gateway's attempt to connect timed out");
}

struct gw_link *link_remote_open(struct session *session, struct mosaic_slice broker,
				 struct mosaic_slice address)
{
	struct mosaic_gateway_port *port = session->client->port;
	struct remote_link *r = mem_alloc(sizeof(*r));
	r->magic = REMOTE_LINK_MAGIC;
	link_init(&r->link, &remote_ops, port, session, broker);
	r->link.address = r->address = slice_dup(address);
	r->ops = port->dialer.ops;
	r->signer = transport_signer(r->ops);
	r->err.struct_size = sizeof(r->err);
	r->opening = (struct mosaic_timer){ .fire = on_open_timeout, .data = r };
	r->connect = (struct mosaic_connect){ .req = { .done = on_connected, .data = r },
					      .address = r->address,
					      .max_frame = FRAME_MAX,
					      .timeout_ns = OPEN_TIMEOUT_NS,
					      .events = &events,
					      .user = r,
					      .error = &r->err };
	int32_t rc = r->ops->connect(port->dialer.transport, &r->connect);
	if (rc < 0) {
		on_closed(r, NULL, rc, status_text(rc));
		return NULL;
	}
	port->host->timer_start(port->host, &r->opening, OPEN_TIMEOUT_NS);
	return &r->link;
}
