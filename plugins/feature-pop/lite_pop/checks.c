#include "lite_pop/checks.h"
#include "lite_pop/lite_settings.h"
#include "lite_pop/members.h"
#include "lite_pop/upkeep.h"
#include "rpc/caller.h"
#include "wire/codes.h"
#include "wire/gateway_fields.h"
#include <stdio.h>

bool lite_check_service(struct lite_pops *p, const struct request *req)
{
	if (!pops_options(p->pops)->is_enabled)
		reply_remark(&req->ticket, RES_REQUEST_CODE_NOT_SUPPORTED, POP_IS_OFF);
	else if (p->is_importing)
		reply_remark(&req->ticket, RES_SERVICE_NOT_AVAILABLE,
			     "service not available now: the broker is importing the offsets of "
			     "lite topics from Apache RocketMQ; try again");
	else
		return journal_admits(&p->journal, &req->ticket);
	return false;
}

static bool is_known_as_not_lite(const struct clients *clients, struct mosaic_slice group,
				 const struct request *req)
{
	struct mosaic_slice client_id = header_str(&req->header, "clientId");
	const struct consumer_group *g = clients_consumers(clients, group);
	const struct client_member *m = NULL;
	while ((m = consumer_group_next_with_id(g, client_id, m)))
		if (m->is_not_lite && client_member_is(m, client_id, ticket_user(&req->ticket)))
			return true;
	return false;
}

static void refuse_unbound(const struct lite_pops *p, const struct request *req,
			   struct mosaic_slice parent, struct mosaic_slice name)
{
	char remark[768];
	struct reply r;
	snprintf(remark, sizeof(remark),
		 "group \"%.*s\" is not bound to topic \"%.*s\": set the group attribute "
		 "\"lite.bind.topic\" to the name of that topic",
		 SLICE_ARG(name), SLICE_ARG(parent));
	if (!is_known_as_not_lite(p->tables.clients, name, req)) {
		reply_remark(&req->ticket, RES_INVALID_PARAMETER, "%s", remark);
	} else if (reply_begin(&r, &req->ticket, RES_INVALID_PARAMETER,
			       REPLY_ROOM + 6 * sizeof(remark), 0)) {
		header_put_bool(&r.w, FIELD_IS_NOT_LITE, true);
		header_put_remark(&r.w, slice_str(remark));
		reply_end(&r);
	}
}

const struct group *lite_check_binding(const struct lite_pops *p, const struct request *req,
				       struct mosaic_slice parent, struct mosaic_slice name)
{
	const struct group *config = groups_find(p->tables.groups, name);
	if (config && parent.len > 0 && slice_eq(lite_settings_parent(config), parent))
		return config;
	refuse_unbound(p, req, parent, name);
	return NULL;
}

struct lite_group *lite_open_group(struct lite_pops *p, const struct group *config)
{
	struct mosaic_slice name = slice(config->name, config->name_len);
	struct lite_group *g = lite_group_get(p, lite_settings_parent(config), name);
	lite_upkeep_set_wildcard(p, g, lite_settings_is_wildcard(config));
	return g;
}

struct lite_group *lite_check_group(struct lite_pops *p, const struct request *req,
				    struct mosaic_slice parent, struct mosaic_slice name)
{
	const struct poll_key key = { parent, name, POLL_ALL_QUEUES };
	bool exists = groups_find(p->tables.groups, name) != NULL;
	/* A missing group is not created: it would be bound to no topic, and be refused. */
	const struct topic *topic =
		exists ? pop_check_key(p->pops, req, &key) : pop_check_topic(p->pops, req, &key);
	if (topic && topic->type != TOPIC_LITE) {
		reply_remark(&req->ticket, RES_INVALID_PARAMETER,
			     "topic \"%s\" cannot have lite topics, because its attribute "
			     "\"message.type\" is not \"LITE\"", topic->name);
		return NULL;
	}
	if (topic && !exists && !p->tables.limits->auto_create_group) {
		reply_remark(&req->ticket, RES_SUBSCRIPTION_GROUP_NOT_EXIST,
			     "group \"%.*s\" does not exist: create it with the attribute "
			     "\"lite.bind.topic\"", SLICE_ARG(name));
		return NULL;
	}
	const struct group *config = topic ? lite_check_binding(p, req, parent, name) : NULL;
	return config ? lite_open_group(p, config) : NULL;
}

bool lite_check_written(struct lite_pops *p, const struct request *req)
{
	if (journal_is_empty(&p->journal))
		return true;
	int rc = journal_write(&p->journal);
	log_run_end(p->tables.log);
	if (rc == 0 || rc == MOSAIC_E_AGAIN)
		return true;
	if (req)
		journal_refuse(&p->journal, &req->ticket, rc);
	return false;
}
