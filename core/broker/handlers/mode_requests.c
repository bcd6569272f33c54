/* 401, 402: whether a group pulls a topic or pops it (mqadmin setConsumeMode). */
#include "handlers/answer_when_saved.h"
#include "handlers/requests.h"
#include "rpc/request_json.h"
#include "metadata/names.h"
#include "wire/codes.h"

#define BODY_MOST 8192

static void set_mode(struct control *c, const struct request *req, const json_t *body)
{
	const struct ticket *to = &req->ticket;
	struct mosaic_slice name = json_get_str(body, "topic"), how = json_get_str(body, "mode");
	struct mosaic_slice of = json_get_str(body, "consumerGroup");
	struct mode mode = { slice_is(how, "POP"),
			     (int32_t)json_get_i64(body, "popShareQueueNum", 0) };
	const struct topic *topic;
	const struct group *group;
	if (!name.ptr || !of.ptr) {
		reply_missing(to, name.ptr ? "consumerGroup" : "topic");
	} else if (how.ptr && !mode.pops && !slice_is(how, "PULL")) {
		reply_remark(to, RES_INVALID_PARAMETER, "mode must be PULL or POP");
	} else if (mode.pops && !pops_options(c->pops)->is_enabled) {
		reply_remark(to, RES_NO_PERMISSION, POP_IS_OFF);
	} else if (slice_has_prefix(name, RETRY_PREFIX)) {
		reply_remark(to, RES_NO_PERMISSION, "retry topic is not allowed to set mode");
	} else if (!(topic = topics_find_to_read(c->tables.topics, name))) {
		reply_remark(to, RES_TOPIC_NOT_EXIST, "topic[%.*s] not exist", SLICE_ARG(name));
	} else if (!(group = groups_find_or_add(c->tables.groups, of))) {
		reply_remark(to, RES_SUBSCRIPTION_GROUP_NOT_EXIST,
			     "subscription group does not exist");
	} else {
		modes_set(c->tables.modes, topic->name, group->name, mode);
		answer_when_saved(c, req, c->tables.modes->document);
	}
}

void mode_on_set(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	json_t *body = answer_if_changes_full(c, req) ? NULL : request_json(req, BODY_MOST);
	if (body)
		set_mode(c, req, body);
	json_decref(body);
}

void mode_on_get_all(void *control, struct request *req)
{
	struct buf body = BUF_INIT;
	modes_write(OBJECT_OF(control, control, CONTROL_MAGIC)->tables.modes, &body);
	reply_body(&req->ticket, RES_SUCCESS, buf_slice(&body));
	buf_free(&body);
}
