#include "consumer/pop_request.h"
#include "consumer/member.h"
#include "wire/codes.h"
#include "wire/start_fields.h"

#define FIRST_MS 1000
#define AHEAD_MAX_MS (INT64_C(2) * 86400 * 1000)
#define NOISE_MS 100

bool pop_clock_ended(struct pop_clock *clock, uint64_t took_ms, uint64_t hold_ms)
{
	int64_t early_ms = (int64_t)hold_ms - (int64_t)took_ms;
	if (early_ms <= 0 || clock->is_no_help) {
		if (early_ms < -NOISE_MS)
			clock->ahead_ms += early_ms;
		return false;
	}
	if (took_ms > NOISE_MS)
		clock->ahead_ms += early_ms;
	else if (clock->ahead_ms < AHEAD_MAX_MS) /* refused: further ahead than it can say */
		clock->ahead_ms = clock->ahead_ms > 0 ? 2 * clock->ahead_ms : FIRST_MS;
	else
		*clock = (struct pop_clock){ .is_no_help = true };
	return !clock->is_no_help;
}

void pop_clock_learn(struct pop_clock *clock, int64_t pop_ms, int64_t now_ms)
{
	if (pop_ms > 0)
		*clock = (struct pop_clock){ .ahead_ms = pop_ms - now_ms };
}

size_t pop_request_room(const struct pop_request *r)
{
	return 13 * HEADER_FIELD_ROOM(20, 20) +
	       6 * (strlen(r->group) + strlen(r->topic) + strlen(r->sub->expression) +
		    strlen(r->broker) +
		    (r->client_id ? strlen(r->client_id) + strlen(r->attempt_id) : 0));
}

static void put_lite_pop(const struct pop_request *r, struct header_writer *w)
{
	header_put_str(w, "clientId", r->client_id);
	header_put_str(w, "consumerGroup", r->group);
	header_put_str(w, "topic", r->topic);
	header_put_i64(w, "maxMsgNum", r->batch);
	header_put_i64(w, "invisibleTime", r->invisible_ms);
	header_put_i64(w, "pollTime", (int64_t)r->hold_ms);
	header_put_i64(w, "bornTime", 0); /* the poll time then counts from the pop's arrival */
	header_put_str(w, "attemptId", r->attempt_id);
	header_put_str(w, "bname", r->broker);
}

void pop_request_put(const struct pop_request *r, struct header_writer *w)
{
	if (r->client_id) {
		put_lite_pop(r, w);
		return;
	}
	header_put_str(w, "consumerGroup", r->group);
	header_put_str(w, "topic", r->topic);
	header_put_i64(w, "queueId", r->queue_id);
	header_put_i64(w, "maxMsgNums", r->batch);
	header_put_i64(w, "invisibleTime", r->invisible_ms);
	header_put_i64(w, "pollTime", (int64_t)r->hold_ms);
	header_put_i64(w, "bornTime", r->now_ms);
	header_put_i64(w, "initMode", r->is_from_first ? 0 : 1);
	if (r->honours_from)
		header_put_bool(w, FIELD_HONOUR_FROM, true);
	header_put_str(w, "exp", r->sub->expression);
	header_put_str(w, "expType", subscription_type(r->sub));
	header_put_bool(w, "order", false);
	header_put_str(w, "bname", r->broker);
}

struct broker_request pop_ending_request(const struct pop_ending *e)
{
	size_t text_len = 2 * strlen(e->group) + strlen(e->topic) + strlen(e->receipt) +
			  strlen(e->parts.broker);
	return (struct broker_request){
		.ask = { .code = e->is_change ? REQ_CHANGE_MESSAGE_INVISIBLETIME : REQ_ACK_MESSAGE,
			 .room = 8 * HEADER_FIELD_ROOM(20, 20) + 6 * text_len },
		.topic = e->topic,
		.broker_name = e->parts.broker,
		/* Apache RocketMQ schedules one redelivery for each change that it executes. */
		.retry = e->is_change ? RETRY_IF_NOT_EXECUTED : RETRY_ALWAYS,
	};
}

void pop_ending_put(const struct pop_ending *e, struct header_writer *w)
{
	char topic[RETRY_TOPIC_SIZE];
	receipt_topic(&e->parts, e->group, e->topic, topic, sizeof(topic));
	header_put_str(w, "consumerGroup", e->group);
	header_put_str(w, "topic", topic);
	header_put_i64(w, "queueId", e->parts.queue_id);
	if (e->lite_topic) {
		header_put(w, "extraInfo",
			   slice(e->receipt, (size_t)(e->lite_topic - e->receipt) - 1));
		header_put_str(w, "liteTopic", e->lite_topic);
	} else {
		header_put_str(w, "extraInfo", e->receipt);
	}
	header_put_i64(w, "offset", e->parts.offset);
	if (e->is_change)
		header_put_i64(w, "invisibleTime", e->invisible_ms);
	header_put_str(w, "bname", e->parts.broker);
}
