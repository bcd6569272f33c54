#include "wire/group_record.h"
#include "base/err.h"
#include "base/num.h"
#include "wire/json.h"
#include <inttypes.h>
#include <stdio.h>

const struct group_replica *group_record_replica(const struct group_record *record, int64_t id)
{
	for (uint32_t i = 0; i < record->n_replicas; i++)
		if (record->replicas[i].id == id)
			return &record->replicas[i];
	return NULL;
}

const struct group_member *group_record_member(const struct group_record *record, int64_t id)
{
	for (uint32_t i = 0; i < record->n_in_sync; i++)
		if (record->in_sync[i].id == id)
			return &record->in_sync[i];
	return NULL;
}

const struct group_replica *group_record_store(const struct group_record *record, uint64_t store)
{
	for (uint32_t i = 0; i < record->n_replicas; i++)
		if (record->replicas[i].store == store)
			return &record->replicas[i];
	return NULL;
}

/* Names appear in log lines, so they must not contain blanks, quotes or control characters. */
static bool copy_name(struct mosaic_slice text, char out[GROUP_RECORD_ADDRESS_BYTES])
{
	if (text.len >= GROUP_RECORD_ADDRESS_BYTES)
		return false;
	for (size_t i = 0; i < text.len; i++) {
		if (text.ptr[i] <= ' ' || text.ptr[i] == '"' || text.ptr[i] == 0x7F)
			return false;
		out[i] = (char)text.ptr[i];
	}
	out[text.len] = '\0';
	return true;
}

void group_record_set_cluster(struct group_record *record, const char *cluster)
{
	if (!copy_name(slice_str(cluster), record->cluster))
		record->cluster[0] = '\0';
}

/* ---- identity ---- */

bool group_record_refuses(const struct group_record *record, const struct replica_claim *claim,
			  struct refusal *out)
{
	return !group_record_store(record, claim->store) &&
	       replica_claim_is_stranger(claim, record->group_id, slice_str(record->cluster), out);
}

bool group_record_is_unrelated(const struct group_record *own, const struct group_record *found,
			       struct refusal *out)
{
	if (own->created_ms == 0 || found->created_ms == 0)
		return false;
	if (own->group_id != 0 && found->group_id != 0 ? own->group_id == found->group_id
						       : own->created_ms == found->created_ms)
		return false;
	for (uint32_t i = 0; i < own->n_replicas; i++)
		if (group_record_store(found, own->replicas[i].store))
			return false;
	out->kind = REFUSAL_STRANGER;
	snprintf(out->text, sizeof(out->text),
		 "the broker name is in use by another replica group, which has no replica in "
		 "common with the broker's own group. Check the broker's options 'namesrv', 'name' "
		 "and 'store.dir'");
	return true;
}

/* ---- encoding ---- */

/* Writes 16 hex digits, because many JSON tools round 64-bit numbers. */
static void put_hex(struct json_writer *w, const char *key, uint64_t value)
{
	char text[17];
	snprintf(text, sizeof(text), "%016" PRIx64, value);
	jw_put_cstr(w, key, text);
}

static void write_in_sync(struct json_writer *w, const struct group_record *record)
{
	jw_key(w, "inSync");
	jw_array(w);
	for (uint32_t i = 0; i < record->n_in_sync; i++) {
		jw_object(w);
		jw_put_i64(w, "id", record->in_sync[i].id);
		put_hex(w, "incarnation", record->in_sync[i].incarnation);
		put_hex(w, "store", record->in_sync[i].store);
		jw_object_end(w);
	}
	jw_array_end(w);
}

static void write_replicas(struct json_writer *w, const struct group_record *record)
{
	jw_key(w, "replicas");
	jw_array(w);
	for (uint32_t i = 0; i < record->n_replicas; i++) {
		jw_object(w);
		jw_put_cstr(w, "address", record->replicas[i].address);
		jw_put_i64(w, "haPort", record->replicas[i].ha_port);
		jw_put_i64(w, "id", record->replicas[i].id);
		put_hex(w, "store", record->replicas[i].store);
		jw_object_end(w);
	}
	jw_array_end(w);
}

static void write_past_epochs(struct json_writer *w, const struct group_record *record)
{
	if (record->past_epochs[0] == 0)
		return;
	jw_key(w, "pastEpochs");
	jw_array(w);
	for (uint32_t i = 0; i < GROUP_RECORD_PAST_EPOCHS && record->past_epochs[i] != 0; i++)
		jw_i64(w, record->past_epochs[i]);
	jw_array_end(w);
}

void group_record_encode(const struct group_record *record, struct buf *out)
{
	struct json_writer w;
	jw_init(&w, out);
	jw_object(&w);
	jw_put_cstr(&w, "cluster", record->cluster[0] ? record->cluster : NULL);
	if (record->created_ms != 0)
		jw_put_i64(&w, "createdMs", record->created_ms);
	jw_put_i64(&w, "epoch", record->epoch);
	jw_put_i64(&w, "forcedTerm", record->forced_term);
	jw_put_cstr(&w, "groupAddress", record->group_address[0] ? record->group_address : NULL);
	if (record->group_id != 0)
		put_hex(&w, "groupId", record->group_id);
	write_in_sync(&w, record);
	jw_put_i64(&w, "master", record->master);
	write_past_epochs(&w, record);
	write_replicas(&w, record);
	jw_put_i64(&w, "term", record->term);
	jw_put_i64(&w, "timeoutMs", record->timeout_ms);
	jw_put_i64(&w, "version", record->version);
	jw_put_i64(&w, "wanted", record->wanted);
	jw_object_end(&w);
}

/* ---- decoding ---- */

static bool get_hex(const json_t *object, const char *key, uint64_t *out)
{
	uint8_t bytes[8];
	if (num_parse_hex(json_get_str(object, key), bytes, sizeof(bytes)) != 0)
		return false;
	*out = get_be64(bytes);
	return true;
}

static bool get_address(const json_t *object, const char *key, char *out)
{
	return copy_name(json_get_str(object, key), out);
}

static bool read_past_epochs(const json_t *list, struct group_record *out)
{
	for (size_t i = 0; i < json_array_size(list) && i < GROUP_RECORD_PAST_EPOCHS; i++) {
		json_int_t epoch = json_integer_value(json_array_get(list, i));
		if (epoch < 1 || epoch > UINT32_MAX)
			return false;
		out->past_epochs[i] = (uint32_t)epoch;
	}
	return true;
}

static bool read_replicas(const json_t *list, struct group_record *out)
{
	if (!json_is_array(list) || json_array_size(list) > GROUP_RECORD_MAX_REPLICAS)
		return false;
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *item = json_array_get(list, i);
		struct group_replica *replica = &out->replicas[i];
		int64_t port = json_get_i64(item, "haPort", -1);
		replica->id = json_get_i64(item, "id", 0);
		if (replica->id < 1 || group_record_replica(out, replica->id) || port < 0 ||
		    port > UINT16_MAX || !get_hex(item, "store", &replica->store) ||
		    !get_address(item, "address", replica->address))
			return false;
		replica->ha_port = (int32_t)port;
		out->n_replicas++;
	}
	return true;
}

static bool read_in_sync(const json_t *list, struct group_record *out)
{
	if (!json_is_array(list) || json_array_size(list) > GROUP_RECORD_MAX_REPLICAS)
		return false;
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *item = json_array_get(list, i);
		struct group_member *member = &out->in_sync[i];
		member->id = json_get_i64(item, "id", 0);
		if (!group_record_replica(out, member->id) ||
		    group_record_member(out, member->id) ||
		    !get_hex(item, "store", &member->store) ||
		    !get_hex(item, "incarnation", &member->incarnation))
			return false;
		out->n_in_sync++;
	}
	return true;
}

static bool is_replica_or_nobody(const struct group_record *record, int64_t id)
{
	return id == GROUP_RECORD_NOBODY || group_record_replica(record, id);
}

/* Returns the name of the first invalid member, or NULL. */
static const char *read_record(const json_t *root, struct group_record *out)
{
	int64_t epoch = json_get_i64(root, "epoch", -1);
	out->created_ms = json_get_i64(root, "createdMs", 0);
	out->version = json_get_i64(root, "version", 0);
	out->term = json_get_i64(root, "term", -1);
	out->forced_term = json_get_i64(root, "forcedTerm", 0);
	out->master = json_get_i64(root, "master", -1);
	out->wanted = json_get_i64(root, "wanted", GROUP_RECORD_NOBODY);
	out->timeout_ms = json_get_i64(root, "timeoutMs", 0);
	if (out->version < 1 || out->version == INT64_MAX)
		return "version";
	if (out->term < 0 || out->forced_term < 0)
		return out->term < 0 ? "term" : "forcedTerm";
	if (epoch < 0 || epoch > UINT32_MAX)
		return "epoch";
	out->epoch = (uint32_t)epoch;
	if (out->timeout_ms < 0 || out->timeout_ms > INT32_MAX)
		return "timeoutMs";
	if (!get_address(root, "groupAddress", out->group_address))
		return "groupAddress";
	if (!get_address(root, "cluster", out->cluster))
		return "cluster";
	if (json_object_get(root, "groupId") && !get_hex(root, "groupId", &out->group_id))
		return "groupId";
	if (!read_past_epochs(json_object_get(root, "pastEpochs"), out))
		return "pastEpochs";
	if (!read_replicas(json_object_get(root, "replicas"), out))
		return "replicas";
	if (!read_in_sync(json_object_get(root, "inSync"), out))
		return "inSync";
	if (!is_replica_or_nobody(out, out->master))
		return "master";
	return is_replica_or_nobody(out, out->wanted) ? NULL : "wanted";
}

int group_record_decode(struct mosaic_slice text, struct group_record *out,
			struct mosaic_error *err)
{
	memset(out, 0, sizeof(*out));
	json_t *root = json_read(text, err);
	if (!root)
		return MOSAIC_E_CORRUPT;
	const char *invalid = read_record(root, out);
	json_decref(root);
	if (invalid)
		return err_set(err, MOSAIC_E_CORRUPT,
			       "the field \"%s\" is missing or invalid in the replica group's "
			       "state, which the failover coordinator stores",
			       invalid);
	return 0;
}
