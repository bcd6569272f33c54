/* Requests about subscription groups: 200 207 225 352 353. */
#include "base/err.h"
#include "handlers/answer_when_saved.h"
#include "handlers/control.h"
#include "handlers/requests.h"
#include "rpc/request_json.h"
#include "wire/codes.h"
#include "wire/json.h"

#define LIST_MAX 10000 /* groups in one request */
#define GROUP_MOST (64 * 1024) /* bytes of one */
#define LIST_MOST (1024 * 1024) /* bytes of a list, some 3000 groups */

void group_on_update(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	struct mosaic_error err = ERR_INIT;
	json_t *config = answer_if_changes_full(c, req) ? NULL : request_json(req, GROUP_MOST);
	struct group *group;
	if (!config)
		return;
	if (groups_set(c->tables.groups, config, &group, &err) == 0)
		answer_when_saved(c, req, c->tables.groups->document);
	else
		reply_remark(&req->ticket, RES_SYSTEM_ERROR, "%s", err.text);
	json_decref(config);
}

void group_on_update_list(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	struct mosaic_error err = ERR_INIT;
	json_t *body = answer_if_changes_full(c, req) ? NULL : request_json(req, LIST_MOST);
	json_t *list = json_object_get(body, "groupConfigList"), *config;
	struct group *group;
	int rc = 0;
	size_t i;
	if (!body)
		return;
	if (!json_is_array(list) || json_array_size(list) > LIST_MAX)
		rc = err_set(&err, MOSAIC_E_INVAL,
			     "the request body must contain a groupConfigList of at most %d "
			     "groups", LIST_MAX);
	json_array_foreach(list, i, config) {
		if (rc != 0)
			break;
		rc = groups_set(c->tables.groups, config, &group, &err);
	}
	if (rc == 0)
		answer_when_saved(c, req, c->tables.groups->document);
	else
		reply_remark(&req->ticket, RES_SYSTEM_ERROR, "%s", err.text);
	json_decref(body);
}

void group_on_get(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	const struct mosaic_slice *name = header_find(&req->header, "group");
	const struct group *group = name ? groups_find_or_add(c->tables.groups, *name) : NULL;
	struct buf body = BUF_INIT;
	struct json_writer w;
	if (!name) {
		reply_missing(&req->ticket, "group");
		return;
	}
	if (!group) {
		reply_remark(&req->ticket, RES_SUBSCRIPTION_GROUP_NOT_EXIST,
			     "No group in this broker");
		return;
	}
	jw_init(&w, &body);
	group_write(group, &w);
	reply_body(&req->ticket, RES_SUCCESS, buf_slice(&body));
	buf_free(&body);
}

void group_on_delete(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	const struct mosaic_slice *name = header_find(&req->header, "groupName");
	if (!name) {
		reply_missing(&req->ticket, "groupName");
		return;
	}
	groups_delete(c->tables.groups, *name);
	modes_delete_group(c->tables.modes, *name);
	/* Tools of 4.9 call it removeOffset. */
	if (header_bool(&req->header, "cleanOffset", false) ||
	    header_bool(&req->header, "removeOffset", false))
		offsets_delete_group(c->tables.offsets, *name);
	answer_when_saved(c, req, c->tables.groups->document);
}

void group_on_forbidden(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	const struct mosaic_slice *group = header_find(&req->header, "group");
	const struct mosaic_slice *topic = header_find(&req->header, "topic");
	struct buf body = BUF_INIT;
	struct json_writer w;
	if (!group || !topic) {
		reply_missing(&req->ticket, group ? "topic" : "group");
		return;
	}
	bool is_change = header_find(&req->header, "readable") != NULL;
	if (is_change && answer_if_changes_full(c, req))
		return;
	if (is_change)
		groups_set_forbidden(c->tables.groups, *group, *topic,
				     !header_bool(&req->header, "readable", true));
	jw_init(&w, &body);
	jw_object(&w);
	jw_put_str(&w, "group", *group);
	jw_put_bool(&w, "readable", !groups_is_forbidden(c->tables.groups, *group, *topic));
	jw_put_str(&w, "topic", *topic);
	jw_object_end(&w);
	if (is_change)
		answer_body_when_saved(c, &req->ticket, c->tables.groups->document,
				       buf_slice(&body));
	else
		reply_body(&req->ticket, RES_SUCCESS, buf_slice(&body));
	buf_free(&body);
}
