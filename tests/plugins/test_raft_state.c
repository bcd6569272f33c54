/*
 * The state file of coord-raft levels off, also while a server is unreachable. Three engines run
 * with libraft and real files. This test supplies their links and their clock, and skips syncs.
 */
#include "../../plugins/coord-raft/engine.h"
#include "../../plugins/coord-raft/members.h"
#include "../../plugins/coord-raft/table.h"
#include "support/cases.h"
#include "support/scratch.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SERVERS 3
#define SNAPSHOT_ENTRIES 32 /* the default of snapshotEntries */
#define ELECTION_MS 1000
#define VALUE_BYTES 500
/* An entry has the old and the new value. One more may be uncommitted. */
#define FILE_BYTES_MAX ((2 * SNAPSHOT_ENTRIES + 1) * (2 * VALUE_BYTES + 64) + 2048)
#define MESSAGES_MAX 1024

struct server {
	struct raft_engine engine;
	struct raft_links links;
	struct raft_table table;
	char dir[SCRATCH_MAX];
	bool is_unreachable;
	off_t largest_file;
};

struct message {
	struct server *from, *to;
	struct field_writer bytes;
};

static struct {
	struct server servers[SERVERS];
	struct message in_flight[MESSAGES_MAX];
	size_t n_in_flight;
	uint64_t now_ms;
	uint32_t n_swaps;
} cluster;

#define EACH_SERVER(s)                                                                             \
	for (struct server *(s) = cluster.servers; (s) < cluster.servers + SERVERS; (s)++)

/* ---- the surroundings of an engine ---- */

uint64_t __wrap_uv_hrtime(void);
int __wrap_fsync(int fd);

uint64_t __wrap_uv_hrtime(void)
{
	return cluster.now_ms * 1000000;
}

int __wrap_fsync(int fd)
{
	(void)fd;
	return 0;
}

void links_send(struct raft_links *links, uint64_t to, const char *address,
		struct mosaic_slice message)
{
	struct server *from = links->ctx;
	(void)address;
	EACH_SERVER(s) {
		if (s->links.id != to || s->is_unreachable || from->is_unreachable)
			continue;
		assert_true(cluster.n_in_flight < MESSAGES_MAX);
		struct message *m = &cluster.in_flight[cluster.n_in_flight++];
		*m = (struct message){ .from = from, .to = s };
		put_raw(&m->bytes, message.ptr, message.len);
	}
}

static bool apply(void *table, raft_index index, const struct raft_entry *entry)
{
	struct table_swap swap;
	(void)index;
	return entry->type != RAFT_COMMAND ||
	       (table_decode_swap(bytes_of(entry->buf), &swap) && table_apply(table, &swap) == 1);
}

static bool load(void *table, struct mosaic_slice snapshot)
{
	return table_load(table, snapshot);
}

static void save(void *table, struct field_writer *out)
{
	table_save(table, out);
}

/* ---- the cluster ---- */

static void measure(struct server *s)
{
	struct stat file;
	assert_true(s->engine.is_running);
	assert_int_equal(fstatat(s->engine.directory, "state", &file, 0), 0);
	if (file.st_size > s->largest_file)
		s->largest_file = file.st_size;
}

static void tick(void)
{
	cluster.now_ms += ELECTION_MS / 20;
	EACH_SERVER(s)
		engine_tick(&s->engine);
	for (size_t i = 0; i < cluster.n_in_flight; i++) {
		struct message *m = &cluster.in_flight[i];
		engine_receive(&m->to->engine, m->from->links.id, m->from->links.address,
			       written(&m->bytes));
		free(m->bytes.bytes);
		measure(m->to);
	}
	cluster.n_in_flight = 0;
}

static struct server *await_leader(void)
{
	for (int i = 0; i < 1000; i++) {
		tick();
		EACH_SERVER(s)
			if (raft_state(&s->engine.raft) == RAFT_LEADER)
				return s;
	}
	fail_msg("no server became the leader");
	return NULL;
}

static void create_server(struct server *s)
{
	struct mosaic_error error = { .struct_size = sizeof(error) };
	scratch_make_fast(s->dir, "raft");
	snprintf(s->links.address, sizeof(s->links.address), "server%td:1", s - cluster.servers);
	s->links.ctx = s;
	s->engine = (struct raft_engine){ .path = s->dir,
					  .directory = state_open_directory(s->dir, &error),
					  .election_ms = ELECTION_MS,
					  .snapshot_entries = SNAPSHOT_ENTRIES,
					  .links = &s->links,
					  .machine = { &s->table, apply, load, save } };
	/* The id seeds the election timeouts, so a fixed one makes the run repeatable. */
	const struct saved_state empty = { .id = 1 + (raft_id)(s - cluster.servers),
					   .first_index = 1 };
	assert_int_equal(state_save(&empty, s->engine.directory), 0);
	s->links.id = empty.id;
}

static int form_cluster(void **state)
{
	struct wanted_members all = { .n = 0 };
	(void)state;
	EACH_SERVER(s) {
		create_server(s);
		members_add(&all, s->links.id, s->links.address);
	}
	struct raft_buffer first_entry = members_encode(&all);
	EACH_SERVER(s)
		assert_true(engine_start(&s->engine, bytes_of(first_entry)));
	raft_free(first_entry.base);
	return 0;
}

static int remove_cluster(void **state)
{
	(void)state;
	EACH_SERVER(s) {
		engine_stop(&s->engine);
		table_clear(&s->table);
		close(s->engine.directory);
		scratch_remove(s->dir);
	}
	return 0;
}

/* Creates a record, changes it and deletes it, in three calls. No key is used twice. */
static void swap_next(struct server *leader)
{
	char key[16];
	uint8_t value[VALUE_BYTES];
	struct field_writer entry = { 0 };
	uint32_t n = cluster.n_swaps++;
	struct table_swap swap = {
		.key = { (uint8_t *)key, (size_t)snprintf(key, sizeof(key), "group%06u", n / 3) },
		.value = { memset(value, (uint8_t)n, VALUE_BYTES), n % 3 == 2 ? 0 : VALUE_BYTES },
	};
	swap.expected = table_get(&leader->table, swap.key);
	table_encode_swap(&swap, &entry);
	assert_true(engine_submit(&leader->engine, RAFT_COMMAND,
				  (struct raft_buffer){ entry.bytes, entry.len }));
	free(entry.bytes);
	tick();
	assert_int_equal(leader->engine.applied, raft_last_index(&leader->engine.raft));
}

/* Returns the size of the largest file during the changes. */
static off_t change_records(struct server *leader, int n_snapshots)
{
	off_t largest = 0;
	EACH_SERVER(s)
		s->largest_file = 0;
	for (int i = 0; i < n_snapshots * SNAPSHOT_ENTRIES; i++)
		swap_next(leader);
	EACH_SERVER(s)
		largest = s->largest_file > largest ? s->largest_file : largest;
	return largest;
}

static void the_file_keeps_at_most_two_snapshot_intervals(void **state)
{
	struct server *leader = await_leader();
	struct server *follower = cluster.servers + (leader == cluster.servers);
	(void)state;
	off_t level = change_records(leader, 6);
	assert_in_range(level, FILE_BYTES_MAX / 2, FILE_BYTES_MAX);
	assert_in_range(change_records(leader, 18), 1, level);

	follower->is_unreachable = true;
	assert_in_range(change_records(leader, 18), 1, level);
	follower->is_unreachable = false;
	for (int i = 0; i < 1000 && follower->engine.applied < leader->engine.applied; i++)
		tick();
	assert_int_equal(follower->engine.applied, leader->engine.applied);
	assert_in_range(follower->largest_file, 1, level);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_file_keeps_at_most_two_snapshot_intervals,
						form_cluster, remove_cluster),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
