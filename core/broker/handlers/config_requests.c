/* The broker's settings as RocketMQ's tools see them: 25, 26, 2003. */
#include "base/err.h"
#include "base/mem.h"
#include "control/control.h"
#include "handlers/published_address.h"
#include "handlers/requests.h"
#include "rpc/reply_reason.h"
#include "wire/codes.h"
#include "wire/property_lines.h"
#include "wire/reasons.h"
#include <stdlib.h>

#define QUOTED_MAX 100 /* a longer value could push the reason out of a remark */
#define LINES_MAX 10000
#define NAMES_SHOWN_MAX 1000 /* bytes of names without an effect in an answer */

/* ---- 26 ---- */

void admin_on_get_config(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	struct buf body = BUF_INIT, text = BUF_INIT;
	struct json_writer w;
	struct reply r;
	settings_print(c->settings, &body);
	jw_init(&w, &text);
	data_version_write(settings_version(c->settings), &w);
	if (reply_begin(&r, &req->ticket, RES_SUCCESS, REPLY_ROOM, (uint32_t)body.len)) {
		header_put(&r.w, "version", buf_slice(&text));
		reply_end_copy(&r, buf_slice(&body));
	}
	buf_free(&body);
	buf_free(&text);
}

/* ---- 25 ---- */

static bool has_forbidden(struct mosaic_slice text)
{
	static const char *const names[] = { "configBlackList", "brokerConfigPath",
					     "rocketmqHome" };
	struct mosaic_slice name, value;

	while (property_lines_next(&text, &name, &value))
		for (size_t i = 0; i < ARRAY_LEN(names); i++)
			if (slice_is(name, names[i]))
				return true;
	return false;
}

/* Apache RocketMQ's access control settings would read back as if they were in effect, and two of
 * them contain passwords. Returns the name of the first one in the text, or NULL. */
static const char *find_access_setting(struct mosaic_slice text)
{
	static const char *const names[] = { "aclEnable", "authenticationEnabled",
					     "authorizationEnabled", "initAuthenticationUser",
					     "innerClientAuthenticationCredentials" };
	struct mosaic_slice name, value;
	while (property_lines_next(&text, &name, &value))
		for (size_t i = 0; i < ARRAY_LEN(names); i++)
			if (slice_is_nocase(name, names[i]))
				return names[i];
	return NULL;
}

/* Apache's tools do not show the remark of a success, so an operator would rely on durability that
 * the broker lacks. Returns the configuration's section for the first such setting, or NULL. */
static const char *find_missing_durability(const struct control *c, struct mosaic_slice text)
{
	struct mosaic_slice name, value;
	while (property_lines_next(&text, &name, &value)) {
		if (slice_is(name, "flushDiskType") && slice_is_nocase(value, "SYNC_FLUSH") &&
		    !log_config(c->tables.log)->flush_gates)
			return "flush";
		if (slice_is(name, "brokerRole") && slice_is_nocase(value, "SYNC_MASTER") &&
		    !log_config(c->tables.log)->repl_gates)
			return "replication";
	}
	return NULL;
}

/* Returns true if it has refused the request. */
static bool refuse_config(const struct control *c, const struct request *req)
{
	const char *name;
	if (has_forbidden(req->body))
		reply_remark(&req->ticket, RES_NO_PERMISSION,
			     "Can not update config in black list.");
	else if ((name = find_access_setting(req->body)))
		reply_remark(&req->ticket, RES_SYSTEM_ERROR,
			     "nothing was changed: Mosaic has no setting %s; configure access "
			     "control in the \"access\" section of the configuration file", name);
	else if ((name = find_missing_durability(c, req->body)))
		reply_remark(&req->ticket, RES_SYSTEM_ERROR,
			     "nothing was changed: select a synchronous plugin in the \"%s\" "
			     "section of the configuration file, and restart the broker", name);
	else
		return false;
	return true;
}

/* Waits until a new address is in the routes, and the change is on disk and on the slaves. */
struct config_answer {
	struct control *control;
	struct ticket ticket;
	struct told_wait registered;
	struct mosaic_req save;
	struct change_wait replication;
	bool is_shared;
	bool wants_reason; /* for other tools, a success has only the fields of Apache RocketMQ */
	struct buf without_effect;
};

static void reply_without_effect(struct config_answer *a)
{
	struct buf remark = BUF_INIT;
	buf_printf(&remark, "these settings have no effect on this broker: %.*s%s", NAMES_SHOWN_MAX,
		   buf_cstr(&a->without_effect),
		   a->without_effect.len < NAMES_SHOWN_MAX ? "" : " ...");
	reply_reason(&a->ticket, RES_SUCCESS, a->wants_reason ? REASON_NO_EFFECT : NULL,
		     buf_slice(&remark));
	buf_free(&remark);
}

/* Late slaves are no error: an operator may need a setting to repair the group, for example to
 * free a full disk. They get the value with their next poll. */
static void config_replicated(struct change_wait *wait, enum change_outcome outcome)
{
	struct config_answer *a = CONTAINER_OF(wait, struct config_answer, replication);
	const struct mosaic_req *req = &a->save;
	size_t len = a->without_effect.len;
	if (req->status != 0)
		reply_remark(&a->ticket, RES_SYSTEM_ERROR,
			     "the change is in effect but could not be saved to disk: %s",
			     status_text(req->status));
	else if (len == 0 && outcome != CHANGE_KEPT)
		reply_remark(&a->ticket, RES_SUCCESS,
			     "the change is in effect, but not replicated yet");
	else if (len == 0)
		reply_code(&a->ticket, RES_SUCCESS);
	else /* Apache's tools send what only some brokers know, to all of them */
		reply_without_effect(a);
	ticket_drop(&a->ticket);
	if (req->status == 0)
		settings_take_id(a->control->settings);
	buf_free(&a->without_effect);
	free(a);
}

static void config_saved(struct mosaic_req *req)
{
	struct config_answer *a = req->data;
	const struct tables *t = &a->control->tables;
	if (!a->is_shared)
		config_replicated(&a->replication, CHANGE_KEPT);
	else if (gate_lacks_slaves(log_gate(t->log)))
		config_replicated(&a->replication, CHANGE_NOT_REPLICATED);
	else
		changes_wait(t->changes, &a->replication);
}

static void await_save(struct mosaic_req *req)
{
	struct config_answer *a = req->data;
	a->save = (struct mosaic_req){ .done = config_saved, .data = a };
	document_saved(settings_document(a->control->settings), &a->save);
}

/* Takes the list of names over from the change. */
static void config_answer(struct control *c, const struct request *req,
			  struct settings_change *change, bool has_new_address)
{
	struct config_answer *a = mem_alloc(sizeof(*a));
	char quoted[300];
	a->control = c;
	a->ticket = ticket_keep(&req->ticket);
	a->replication.done = config_replicated;
	a->replication.stamp_before = changes_queue_end(c->tables.changes);
	a->is_shared = !header_bool(&req->header, "mosaicOnlyThisReplica", false) &&
		       settings_share(c->settings, change);
	a->wants_reason = header_bool(&req->header, REASON_FIELD, false);
	a->without_effect = change->without_effect;
	change->without_effect = (struct buf)BUF_INIT;
	if (a->without_effect.len > 0)
		LOG_INFO(c->tables.host, "settings_without_effect", "names=%s",
			 host_log_quote(quoted, sizeof(quoted), buf_cstr(&a->without_effect)));
	a->registered.req = (struct mosaic_req){ .done = await_save, .data = a };
	if (has_new_address)
		registrar_told(c->registrar, &a->registered);
	else
		await_save(&a->registered.req);
}

void admin_on_update_config(void *control, struct request *req)
{
	struct control *c = OBJECT_OF(control, control, CONTROL_MAGIC);
	struct mosaic_slice text = req->body, name, value;
	struct settings_change change;
	struct published_address address = { 0 };
	uint32_t n = 0;
	if (refuse_config(c, req))
		return;
	settings_begin(c->settings, &change);
	while (n++ < LINES_MAX && property_lines_next(&text, &name, &value)) {
		int rc = published_address_set(c, &address, name, value);
		if (rc == MOSAIC_E_UNSUPPORTED)
			rc = settings_set(&change, name, value);
		if (rc == 0)
			continue;
		if (change.is_id_pinned && slice_is(name, "brokerId"))
			reply_remark(&req->ticket, RES_SYSTEM_ERROR,
				     "nothing was changed: automatic failover assigns the broker "
				     "ids; use \"mosaic promote\" to choose another master");
		else if (value.len > QUOTED_MAX)
			reply_remark(&req->ticket, RES_SYSTEM_ERROR,
				     "nothing was changed: the value of %zu bytes is too long or "
				     "not valid for %.*s", (size_t)value.len, SLICE_ARG(name));
		else
			reply_remark(&req->ticket, RES_SYSTEM_ERROR,
				     "nothing was changed: \"%.*s\" is not a valid value for %.*s",
				     SLICE_ARG(value), SLICE_ARG(name));
		settings_end(&change);
		return;
	}
	if (change.n_taken > 0)
		settings_apply(c->settings, &change);
	for (text = req->body; --n > 0 && property_lines_next(&text, &name, &value);)
		settings_note_foreign(c->settings, name, value);
	config_answer(c, req, &change, published_address_apply(c, &address));
	settings_end(&change);
}

/* ---- 2003 ---- */

/* Cold reads have one rate for all groups, the store's. An answer without a body is the protocol's
 * way to say that there is no table of groups. */
void admin_on_cold_reads(void *control, struct request *req)
{
	(void)control;
	reply_code(&req->ticket, RES_SUCCESS);
}
