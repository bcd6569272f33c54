#include "election/peer_poll.h"
#include "wire/codes.h"
#include <stdio.h>

#define RESPONSE_TIMEOUT_NS SECOND_NS
#define PENDING_NS (100 * MS_NS)   /* after this, a replica without a result counts as silent */
#define SERIES_GAP_NS (300 * MS_NS) /* the owner asks more often while it needs results */
#define REDIAL_NS (20 * MS_NS)     /* a new master refuses connections only while it reopens */

static void put_request(struct question *q, struct call_writer *cw)
{
	const struct peer_poll *p = q->data;
	struct replica_tip tip = replica_tip(p->replica);
	header_put_str(&cw->w, PEER_POLL_FIELD, p->tables->self->name);
	header_put_i64(&cw->w, PEER_POLL_EPOCH, tip.epoch);
	header_put_i64(&cw->w, PEER_POLL_END, (int64_t)tip.end);
	header_put_bool(&cw->w, PEER_POLL_CHECKSUM, p->wants_checksum);
}

static void request_ended(struct question *q, enum question_outcome outcome)
{
	struct peer_poll *p = q->data;
	struct polled_peer *peer = CONTAINER_OF(q, struct polled_peer, question);
	json_t *root = question_json(q, outcome);
	const json_t *report = json_object_get(root, PEER_POLL_FIELD);
	peer->is_asking = false;
	peer->view = (struct peer_view){
		.state = outcome == QUESTION_SILENT ? PEER_SILENT : PEER_DOWN,
		.asked_ns = peer->asked_ns,
	};
	if (json_is_object(report)) {
		peer->view.state = PEER_ANSWERED;
		peer->view.report = replica_report_read(report);
		struct replica_tip tip = peer->view.report.tip;
		peer->view.report.is_in_ours = replica_has(p->replica, tip.epoch, tip.end);
	}
	json_decref(root);
	if (p->responded)
		p->responded(p);
}

static void send_request(struct peer_poll *p, struct polled_peer *peer, uint64_t now_ns)
{
	peer->is_asking = true;
	peer->asked_ns = now_ns;
	peer->question = (struct question){ .dialer = &p->dialer,
					    .address = peer->address,
					    .code = REQ_GET_BROKER_HA_STATUS,
					    .room = registration_room(p->tables->self),
					    .put_fields = put_request,
					    .done = request_ended,
					    .data = p };
	question_ask(&peer->question, RESPONSE_TIMEOUT_NS);
}

struct peer_view peer_poll_ask(struct peer_poll *p, uint32_t slot, const char *address,
			       uint64_t period_ns)
{
	struct polled_peer *peer = &p->peers[slot];
	uint64_t now_ns = host_now_ns(p->tables->host);
	if (strcmp(peer->address, address) != 0 || now_ns - peer->needed_ns > SERIES_GAP_NS) {
		question_cancel(&peer->question);
		*peer = (struct polled_peer){ .began_ns = now_ns };
		snprintf(peer->address, sizeof(peer->address), "%s", address);
	}
	peer->needed_ns = now_ns;
	if (!peer->is_asking && (peer->asked_ns == 0 || now_ns - peer->asked_ns >= period_ns))
		send_request(p, peer, now_ns);
	bool is_overdue = peer->view.state == PEER_PENDING
				  ? now_ns - peer->began_ns >= PENDING_NS
				  : now_ns - peer->view.asked_ns > RESPONSE_TIMEOUT_NS;
	return is_overdue ? (struct peer_view){ .state = PEER_SILENT } : peer->view;
}

void peer_poll_init(struct peer_poll *p, const struct registrar_config *config)
{
	dialer_init(&p->dialer, p->tables->host, config->transport_ops, config->transport, NULL);
	p->dialer.period_ns = REDIAL_NS;
}

void peer_poll_stop(struct peer_poll *p)
{
	for (size_t i = 0; i < ARRAY_LEN(p->peers); i++)
		question_cancel(&p->peers[i].question);
	dialer_close(&p->dialer);
}

void peer_poll_free(struct peer_poll *p)
{
	dialer_free(&p->dialer);
}
