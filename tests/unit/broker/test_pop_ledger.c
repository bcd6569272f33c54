/* The parts of pop that know no broker: a lane against a plain array; bytes that are no entries. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

#include "pop/ledger_save.h"

#define OFFSETS 700

static void a_lane_finds_what_a_search_finds(void **state)
{
	int64_t due[OFFSETS] = { 0 }; /* 0: no lease */
	struct lane lane = { 0 };
	unsigned seed = 1;
	(void)state;
	for (int step = 0; step < 40000; step++) {
		bool grows = step / 5000 % 2 == 0;
		int at = rand_r(&seed) % OFFSETS, time = 1 + rand_r(&seed) % 1000;
		struct lease *lease = lane_find(&lane, at);
		assert_int_equal(lease ? lease->due_ns : 0, due[at]);
		if (lease && (!grows || time % 3 == 0)) {
			lane_end(&lane, lease);
			due[at] = 0;
		} else if (lease) {
			lane_set_due(&lane, lease, due[at] = time);
		} else if (grows) {
			lane_add(&lane, &(struct lease){ .offset = at, .due_ns = due[at] = time });
		}
		lease = lane_seek(&lane, at, time / 8);
		while (at < OFFSETS && (due[at] == 0 || due[at] > time / 8))
			at++;
		assert_int_equal(lease ? lease->offset : OFFSETS, at);
		assert_null(lane_seek(&lane, 0, lane_first_due(&lane) - 1));
		assert_in_range(lane.cap, 0, 64 + 8 * lane.n_leases);
	}
	lane_end_all(&lane);
}

static const struct ledger_now now = { 5000, 1700000000000 };

static void save_whole(struct ledger *l, struct buf *out)
{
	buf_clear(out);
	ledger_save_begin(l, now, out);
	assert_false(ledger_save_more(l, INT64_MAX));
}

/* Whatever a record has done to a ledger, its document gives the same one. */
static bool apply_and_reload(struct mosaic_slice body)
{
	struct buf saved = BUF_INIT, again = BUF_INIT;
	struct ledger l = { 0 };
	ledger_apply(&l, &(struct ledger_record){ .body = body }, NULL, NULL);
	bool is_whole = !l.has_gap;
	save_whole(&l, &saved);
	ledger_clear(&l);
	assert_int_equal(ledger_load(&l, now, slice(saved.data, saved.len - 1)), MOSAIC_E_CORRUPT);
	ledger_clear(&l);
	assert_int_equal(ledger_load(&l, now, buf_slice(&saved)), 0);
	save_whole(&l, &again);
	assert_true(slice_eq(buf_slice(&saved), buf_slice(&again)));
	ledger_clear(&l);
	buf_free(&saved);
	buf_free(&again);
	return is_whole;
}

static const char *const groups[] = { "G", "H", "I" };

static void apply_any(struct ledger *l, unsigned *seed)
{
	struct entry e = { .topic = slice_str("T"), .group = slice_str(groups[rand_r(seed) % 3]) };
	struct entry_writer w = { 0 };
	int n_kinds = rand_r(seed) % 20 ? ENTRY_PASS : ENTRY_CLEAR;
	e.kind = 1 + rand_r(seed) % n_kinds;
	e.queue_id = rand_r(seed) % 2;
	e.offset = rand_r(seed) % 200;
	e.set = e.pop_ms = e.invisible_ms = rand_r(seed);
	entry_write(&w, &e);
	ledger_apply(l, &(struct ledger_record){ buf_slice(&w.body), .at = e.set }, NULL, NULL);
	buf_free(&w.body);
}

/* What a document says of one group, in the order of its lanes and leases. */
static void extract(const struct buf *document, size_t group, struct buf *out)
{
	struct entry_writer w = { 0 };
	struct ledger l = { 0 };
	assert_int_equal(ledger_load(&l, now, buf_slice(document)), 0);
	for (size_t i = 1; i < 3; i++)
		entry_write(&w, &(struct entry){ ENTRY_DROP, slice_str("T"),
						 .group = slice_str(groups[(group + i) % 3]) });
	ledger_apply(&l, &(struct ledger_record){ .body = buf_slice(&w.body) }, NULL, NULL);
	save_whole(&l, out);
	ledger_free(&l);
	buf_free(&w.body);
}

static void a_save_in_slices_shows_the_moment_at_which_it_began(void **state)
{
	struct buf whole = BUF_INIT, sliced = BUF_INIT, a = BUF_INIT, b = BUF_INIT;
	struct ledger l = { 0 };
	unsigned seed = 1, n_slices = 0;
	(void)state;
	for (int round = 0; round < 500; round++) {
		apply_any(&l, &seed);
		save_whole(&l, &whole);
		buf_clear(&sliced);
		for (ledger_save_begin(&l, now, &sliced); ledger_save_more(&l, 5); n_slices++)
			apply_any(&l, &seed);
		for (size_t group = 0; group < 3; group++) {
			extract(&whole, group, &a);
			extract(&sliced, group, &b);
			assert_true(slice_eq(buf_slice(&a), buf_slice(&b)));
		}
	}
	assert_true(n_slices > 5000);
	ledger_free(&l);
	buf_free(&whole);
	buf_free(&sliced);
	buf_free(&a);
	buf_free(&b);
}

static void records_may_be_cut_or_changed_anywhere(void **state)
{
	struct entry_writer w = { 0 };
	int n_whole = 0;
	(void)state;
	for (enum entry_kind kind = ENTRY_POP; kind <= ENTRY_SKIP; kind++)
		entry_write(&w, &(struct entry){ kind, slice_str("T"), slice_str("G"), 1, kind,
						 0x55, 1000 + kind, 30, 7 });
	for (size_t len = 2; len <= w.body.len; len++)
		n_whole += apply_and_reload(slice(w.body.data, len));
	assert_int_equal(n_whole, ENTRY_SKIP);
	for (size_t bit = 0; bit < 8 * w.body.len; bit++) {
		w.body.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
		apply_and_reload(buf_slice(&w.body));
		w.body.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
	}
	buf_free(&w.body);
}

/* Logs outlive programs. */
static void the_bytes_of_a_record_stay(void **state)
{
	static const char bytes[] = "\1\201\1T\1G\0\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\4"
				    "\0\0\0\0\0\0\0\5\0\0\0\6\0\0\0\0\0\0\0\7"
				    "\5\0\2\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0\4";
	struct entry e = { ENTRY_POP, slice_str("T"), slice_str("G"), 2, 3, 4, 5, 6, 7 };
	struct entry_writer w = { 0 };
	(void)state;
	entry_write(&w, &e);
	e.kind = ENTRY_ACK;
	entry_write(&w, &e);
	assert_true(slice_eq(buf_slice(&w.body), slice(bytes, sizeof(bytes) - 1)));
	buf_free(&w.body);
}

static void a_snapshot_of_version_1_loads(void **state)
{
	/* Pairs of value and size: the fields of the lane after its names, and of one lease. */
	static const uint32_t fields[][2] = { { 9, 8 }, { 0, 2 }, { 6, 8 },  { 5, 8 },  { 0, 8 },
					      { 0, 8 }, { 1, 4 }, { 5, 8 },  { 50, 4 }, { 70, 8 },
					      { 80, 8 }, { 2, 4 }, { 0, 1 } };
	struct ledger l = { 0 };
	struct buf saved = BUF_INIT;
	(void)state;
	pack(&saved, 1, 1);
	pack(&saved, 100, 8);
	pack(&saved, 3, 8);
	pack(&saved, 0, 1);
	pack_name(&saved, slice_str("T"));
	pack_name(&saved, slice_str("G"));
	for (size_t i = 0; i < ARRAY_LEN(fields); i++)
		pack(&saved, fields[i][0], fields[i][1]);
	assert_int_equal(ledger_load(&l, (struct ledger_now){ 0, 100 }, buf_slice(&saved)), 0);
	const struct account *a = ledger_find(&l, slice_str("T"), slice_str("G"));
	const struct lease *lease = lane_find(account_lane(a, 0), 5);
	assert_true(lease && lease->attempt == 2 && lease->origin_pop_ms == 70);
	ledger_free(&l);
	buf_free(&saved);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_lane_finds_what_a_search_finds),
		cmocka_unit_test(a_save_in_slices_shows_the_moment_at_which_it_began),
		cmocka_unit_test(records_may_be_cut_or_changed_anywhere),
		cmocka_unit_test(the_bytes_of_a_record_stay),
		cmocka_unit_test(a_snapshot_of_version_1_loads),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
