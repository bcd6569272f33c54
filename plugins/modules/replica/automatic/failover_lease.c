/* Rule F14: a master stops accepting writes if another replica may have been promoted by force. */
#include "election/lease.h"
#include "automatic/failover_priv.h"

static void poll_outsiders(struct replication *r, struct peer_view *views)
{
	const struct group_record *record = failover_record(r);
	for (uint32_t i = 0; i < record->n_replicas; i++) {
		views[i] = (struct peer_view){ .state = PEER_SILENT };
		if (!group_record_member(record, record->replicas[i].id))
			views[i] = failover_poll(r, &record->replicas[i], FAILOVER_RELAXED_NS);
	}
}

bool failover_has_lease(struct replication *r)
{
	struct failover *f = r->failover;
	const struct group_record *record = failover_record(r);
	struct peer_view views[GROUP_RECORD_MAX_REPLICAS];
	uint64_t read_ns = record_client_read_ns(&f->client);
	if (read_ns > f->lease_ns)
		f->lease_ns = read_ns;
	if (!failover_has_coordinator(r)) {
		poll_outsiders(r, views);
		f->lease_ns = lease_extend(record, views, f->lease_ns);
	}
	if (lease_holds(record, f->lease_ns, failover_now(r))) {
		f->lease_logged_ns = 0;
		return true;
	}
	if (failover_is_log_due(r, &f->lease_logged_ns))
		LOG_ERROR(r->host, "master_unconfirmed",
			  "text=\"this master rejects sends, because a replica outside the in-sync "
			  "set may have been promoted by force. Neither that replica nor the "
			  "failover coordinator responds. Restore the connection to one of them\"");
	return false;
}
