#include "election/membership.h"
#include <string.h>

const struct group_member *membership_member(const struct group_record *record, uint64_t store)
{
	for (uint32_t i = 0; i < record->n_in_sync; i++)
		if (record->in_sync[i].store == store)
			return &record->in_sync[i];
	return NULL;
}

void membership_add(struct group_record *record, struct group_member member)
{
	uint32_t n = 0;
	for (uint32_t i = 0; i < record->n_in_sync; i++)
		if (record->in_sync[i].id != member.id && record->in_sync[i].store != member.store)
			record->in_sync[n++] = record->in_sync[i];
	record->in_sync[n] = member;
	record->n_in_sync = n + 1;
}

void membership_remove(struct group_record *record, int64_t id, uint32_t minimum)
{
	uint32_t n = 0;
	if (record->n_in_sync <= minimum)
		return;
	for (uint32_t i = 0; i < record->n_in_sync; i++)
		if (record->in_sync[i].id != id)
			record->in_sync[n++] = record->in_sync[i];
	record->n_in_sync = n;
}

const struct group_replica *membership_entry_at(const struct group_record *record,
						const char *address)
{
	for (uint32_t i = 0; i < record->n_replicas; i++)
		if (strcmp(record->replicas[i].address, address) == 0)
			return &record->replicas[i];
	return NULL;
}

static int64_t free_id(const struct group_record *record, int64_t preferred)
{
	int64_t id = 1;
	if (preferred > 0 && !group_record_replica(record, preferred))
		return preferred;
	while (group_record_replica(record, id))
		id++;
	return id;
}

bool membership_enter(struct group_record *record, const struct group_replica *self,
		      const struct peer_view *peers)
{
	const struct group_replica *entry = group_record_store(record, self->store);
	const struct group_replica *same_id = group_record_replica(record, self->id);
	if (!entry)
		entry = membership_entry_at(record, self->address);
	if (!entry && same_id && !group_record_member(record, same_id->id)) {
		enum peer_state state = peers[same_id - record->replicas].state;
		if (state == PEER_PENDING)
			return false;
		entry = state == PEER_ANSWERED ? NULL : same_id;
	}
	if (!entry && record->n_replicas == GROUP_RECORD_MAX_REPLICAS)
		return false;
	struct group_replica entered = *self;
	entered.id = entry ? entry->id : free_id(record, self->id);
	record->replicas[entry ? (uint32_t)(entry - record->replicas) : record->n_replicas++] =
		entered;
	return true;
}

bool membership_is_proven(const struct group_record *record, const struct replica_report *replica)
{
	const struct group_member *member = membership_member(record, replica->store);
	if (!member || member->incarnation == 0)
		return false;
	for (size_t i = 0; i < INHERITED_INCARNATIONS; i++)
		if (member->incarnation == replica->inherited[i])
			return true;
	return member->incarnation == replica->incarnation;
}
