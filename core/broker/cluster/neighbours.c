#include "cluster/neighbours.h"
#include "base/mem.h"
#include "cluster/namesrv_query.h"
#include "wire/route.h"
#include <stdlib.h>

#define FRESH_NS (3 * SECOND_NS)
#define NAMESRV_TIMEOUT_NS SECOND_NS /* a client waits, mostly for 3 s */

struct neighbours {
	const struct mosaic_host *host;
	const struct identity *self;
	struct dialer dialer;
	json_t *known; /* a ClusterInfo; NULL: nothing */
	uint64_t stale_ns;
	struct namesrv_query query;
	struct list visits; /* that wait for the NameServer */
};

static void namesrv_answered(struct namesrv_query *q, const struct namesrv_result *result)
{
	struct neighbours *n = CONTAINER_OF(q, struct neighbours, query);
	if (result->value && !(result->is_provisional && n->known)) {
		json_decref(n->known);
		n->known = json_incref(result->value);
	}
	if (!result->is_provisional && registrar_n_registered(q->registrar) > 0)
		n->stale_ns = host_now_ns(n->host) + FRESH_NS;
	while (!list_empty(&n->visits)) {
		struct visit *v = LIST_ENTRY(n->visits.next, struct visit, link);
		list_remove(&v->link);
		v->ready(v);
	}
}

void visit_prepare(struct neighbours *n, struct visit *v)
{
	if (!n->query.is_running && host_now_ns(n->host) >= n->stale_ns)
		namesrv_query_start(&n->query);
	if (n->query.is_running)
		list_add_tail(&n->visits, &v->link);
	else
		v->ready(v);
}

void visit_ask(struct neighbours *n, struct visit *v, struct mosaic_slice broker,
	       uint64_t timeout_ns)
{
	const json_t *data = json_object_getn(json_object_get(n->known, "brokerAddrTable"),
					      (const char *)broker.ptr, broker.len);
	struct mosaic_slice master = route_master_address(data);
	if (master.len == 0) {
		v->question.done(&v->question, QUESTION_DOWN);
		return;
	}
	free(v->address);
	v->question.address = v->address = slice_dup(master);
	v->question.dialer = &n->dialer;
	question_ask(&v->question, timeout_ns);
}

void visit_end(struct visit *v)
{
	if (v->link.next)
		list_remove(&v->link);
	if (v->address)
		question_cancel(&v->question);
	free(v->address);
}

json_t *neighbours_in_cluster(const struct neighbours *n)
{
	json_t *clusters = json_object_get(n->known, "clusterAddrTable");
	json_t *names = json_array(), *name;
	size_t i;
	json_array_foreach(json_object_get(clusters, n->self->cluster), i, name)
		if (json_is_string(name) && strcmp(json_string_value(name), n->self->name) != 0)
			json_array_append(names, name);
	return names;
}

struct neighbours *neighbours_create(const struct tables *tables, struct registrar *registrar,
				     const struct registrar_config *config)
{
	struct neighbours *n = mem_alloc(sizeof(*n));
	n->host = tables->host;
	n->self = tables->self;
	n->query = (struct namesrv_query){ .registrar = registrar,
					   .timeout_ns = NAMESRV_TIMEOUT_NS,
					   .done = namesrv_answered };
	list_init(&n->visits);
	dialer_init(&n->dialer, n->host, config->transport_ops, config->transport, NULL);
	return n;
}

struct dialer *neighbours_dialer(struct neighbours *n)
{
	return &n->dialer;
}

void neighbours_stop(struct neighbours *n)
{
	ASSERT(list_empty(&n->visits));
	namesrv_query_cancel(&n->query);
	dialer_close(&n->dialer);
}

void neighbours_destroy(struct neighbours *n)
{
	dialer_free(&n->dialer);
	json_decref(n->known);
	free(n);
}
