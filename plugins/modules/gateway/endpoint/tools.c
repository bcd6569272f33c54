/*
 * Requests of tools. The endpoint lists its replica groups for `mosaic admin`, and relays the
 * queries about a user's own topics and groups. It refuses all other administration to every user.
 */
#include "endpoint/state.h"
#include "wire/codes.h"
#include "wire/endpoint_fields.h"

/* These change nothing, and masters report only what the user may see. */
static const int32_t relayed_queries[] = {
	REQ_GET_TOPIC_STATS_INFO,
	REQ_GET_TOPIC_CONFIG,
	REQ_QUERY_TOPIC_CONSUME_BY_WHO,
	REQ_GET_CONSUME_STATS,
	REQ_GET_CONSUMER_CONNECTION_LIST,
	REQ_GET_CONSUMER_RUNNING_INFO,
	REQ_INVOKE_BROKER_TO_GET_CONSUMER_STATUS,
	REQ_GET_PARENT_TOPIC_INFO,
	REQ_GET_LITE_TOPIC_INFO,
	REQ_GET_LITE_GROUP_INFO,
	REQ_MOSAIC_GET_OWN_SUMMARY,
	REQ_MOSAIC_GET_SETTINGS,
	REQ_MOSAIC_GET_DELIVERY,
	REQ_MOSAIC_GET_FINDINGS,
};

/* A group's port lists no groups, because it relays every request to its own master. */
static bool is_served(const struct client_endpoint *e, const struct request *req)
{
	const struct header *h = &req->header;
	const struct request_row *row = dispatch_row(e->broker.dispatch, h->code);
	if (!row)
		return h->code == REQ_GET_ROUTEINFO_BY_TOPIC ||
		       (h->code == REQ_GET_BROKER_CLUSTER_INFO &&
			header_find(h, FIELD_ACCEPTS_ENDPOINT) &&
			!ep_port_group(e, req->ticket.peer));
	if (row->kind != REQUEST_ADMINISTRATES)
		return row->kind != REQUEST_OF_NODES;
	for (size_t i = 0; i < ARRAY_LEN(relayed_queries); i++)
		if (relayed_queries[i] == h->code)
			return true;
	return false;
}

bool ep_admits(void *endpoint, const struct request *req)
{
	struct client_endpoint *e = OBJECT_OF(endpoint, client_endpoint, CLIENT_ENDPOINT_MAGIC);
	if (is_served(e, req))
		return true;
	e->n_requests[EP_REFUSED]++;
	if (req->ticket.login != 0)
		access_record_refusal(req, "an endpoint does not serve this request");
	else if (peer_log_takes(&e->listener.log, e->host))
		LOG_WARN(e->host, "endpoint_refuses_request",
			 "peer=%s request_code=%d text=\"an endpoint does not serve this request; "
			 "administer the cluster through a NameServer\"",
			 req->ticket.peer->address.text, req->header.code);
	reply_remark(&req->ticket, RES_REQUEST_CODE_NOT_SUPPORTED,
		     "request type %d not supported by an endpoint, which serves only producers, "
		     "consumers, and queries about their topics and groups (\"mosaic admin own\" "
		     "lists them): point other tools at the NameServer port (by default 9876)",
		     req->header.code);
	return false;
}

/* ---- GET_BROKER_CLUSTER_INFO ---- */

/* Omits the addresses, which belong to the inner network. */
static void write_groups(struct json_writer *w, const struct client_endpoint *e, const char *key,
			 json_t *groups)
{
	const char *name;
	json_t *group;
	jw_key(w, key);
	jw_object(w);
	json_object_foreach(groups, name, group) {
		if (!ep_selects_group(e, name))
			continue;
		jw_key(w, name);
		jw_object(w);
		jw_put_cstr(w, "brokerName", name);
		jw_put_str(w, "cluster", json_get_str(group, "cluster"));
		jw_put_bool(w, RELAYED_HAS_SLAVES,
			    json_object_size(json_object_get(group, "brokerAddrs")) > 1);
		const struct ep_group *g = map_get(&e->groups, slice_str(name));
		if (g && g->is_foreign)
			jw_put_bool(w, RELAYED_IS_FOREIGN, true);
		jw_object_end(w);
	}
	jw_object_end(w);
}

static void respond(void *list, struct request *req)
{
	if (list)
		reply_body(&req->ticket, RES_SUCCESS, buf_slice(list));
	else
		reply_remark(&req->ticket, RES_SYSTEM_ERROR,
			     "no NameServer has given the endpoint its list of brokers: try again");
}

void ep_tools_list_groups(struct client_endpoint *e, const json_t *cluster)
{
	struct buf list = BUF_INIT;
	struct json_writer w;
	if (list_empty(&e->listings))
		return;
	jw_init(&w, &list);
	jw_object(&w);
	write_groups(&w, e, CLUSTER_RELAYED, json_object_get(cluster, "brokerAddrTable"));
	write_groups(&w, e, "mosaicDown", json_object_get(cluster, "mosaicDown"));
	write_groups(&w, e, "mosaicDrained", json_object_get(cluster, "mosaicDrained"));
	jw_object_end(&w);
	ep_release(e, &e->listings, UINT64_MAX, respond, cluster ? &list : NULL);
	buf_free(&list);
}
