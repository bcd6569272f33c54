/* STORE-01 to 09: what becomes of bytes and documents. */
#include "durable.h"
#include "faults.h"
#include "stores/store.h"
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

/* The host reserves what a record may need, and commits what it has needed, or nothing. */
static void commit_a_part(struct store *s)
{
	struct mosaic_span room;
	struct mosaic_read read;
	uint64_t end = store_end(s, s->log);
	if (s->ops->reserve(s->log, 50, &room) != 0 || s->ops->reserve(s->log, 10, &room) != 0)
		return; /* not now, or not in this segment */
	memset(room.ptr, store_byte(end, 1), 10);
	s->ops->commit(s->log, 1);
	if (store_end(s, s->log) != end + 1)
		trial_broken("the commit log grew by the wrong number of bytes when fewer bytes "
			     "were committed than reserved; commit() must append exactly the "
			     "number of bytes passed to it");
	if (store_read(s, s->log, end, 100, &read) != 0 || read.len != 1)
		trial_broken("a read that extends beyond the end of the commit log returned the "
			     "wrong result; read() must succeed and return only the bytes before "
			     "the end");
	s->ops->unpin(s->log, &read);
}

static void committed_is_readable_at_once(const struct trial *t)
{
	struct store s;
	store_open(&s, t, 0);
	struct mosaic_stream *queue = store_queue(&s, "T", 1);
	for (int i = 0; i < 300; i++) {
		struct mosaic_read read = { 0 };
		uint64_t at = store_end(&s, s.log);
		store_append(&s, s.log, 1 + mosaic_kit_draw(s.kit, 900), 1);
		if (s.ops->read(s.log, at, 1, &read) != 0)
			trial_broken("a byte cannot be read immediately after its commit(); read() "
				     "must return committed data without waiting");
		s.ops->unpin(s.log, &read);
		store_append(&s, queue, 20, 2);
		commit_a_part(&s);
	}
	store_check(&s, s.log, 0, store_end(&s, s.log), 1);
	store_check(&s, queue, 0, 300 * 20, 2);
	struct mosaic_read read;
	if (store_read(&s, s.log, store_end(&s, s.log), 1, &read) != MOSAIC_E_NOTFOUND)
		trial_broken("a read at the end of the commit log returned the wrong status; "
			     "read() must return MOSAIC_E_NOTFOUND when there is no data to read");
	store_finish(&s);
}

static bool survives_power(const struct trial *t)
{
	return t->plugin->desc.caps & MOSAIC_STORE_CAP_SYNC;
}

/* Its first and its last bytes are looked for in what is synced. */
static void mark_next_append(struct store *s, const struct trial *t, struct mosaic_stream *stream,
			     uint64_t len, uint8_t salt)
{
	uint8_t first[DURABLE_MARK], last[DURABLE_MARK];
	uint64_t at = store_end(s, stream);
	for (uint32_t i = 0; i < DURABLE_MARK; i++) {
		first[i] = store_byte(at + i, salt);
		last[i] = store_byte(at + len - DURABLE_MARK + i, salt);
	}
	if (survives_power(t)) {
		durable_expect(first);
		durable_expect(last);
	}
}

static void append_marked(struct store *s, const struct trial *t, struct mosaic_stream *stream,
			  uint64_t len, uint8_t salt)
{
	mark_next_append(s, t, stream, len, salt);
	store_append(s, stream, len, salt);
}

static void check_gradual_sync(struct store *s, const struct trial *t)
{
	struct mosaic_req req;
	uint32_t n_done;
	if (!s->ops->sync_queues_gradually)
		return;
	append_marked(s, t, store_queue(s, "T", 4), 200, 4);
	trial_expect(&req, &n_done);
	int32_t rc = s->ops->sync_queues_gradually(s->store, &req);
	if (trial_ended(s->kit, "sync_queues_gradually()", rc, &req, &n_done) != 0)
		trial_broken("sync_queues_gradually() failed although no system call failed; the "
			     "sync was expected to succeed");
	durable_check("sync_queues_gradually()");
}

static void a_sync_covers_what_it_was_asked_for(const struct trial *t)
{
	struct store s;
	store_open(&s, t, 0);
	for (int i = 0; i < 8; i++) {
		bool crosses = i == 3 && s.segment <= SMALL_SEGMENT;
		append_marked(&s, t, s.log, crosses ? s.segment : i % 2 ? 5000 : 40, 1);
		if (store_sync(&s, s.log, store_end(&s, s.log)) != 0)
			trial_broken("a sync failed although no system call failed; the sync was "
				     "expected to succeed");
		durable_check("sync()");
	}
	store_truncate(&s, s.log, 1000); /* what was durable there is no more */
	append_marked(&s, t, s.log, 1000, 9);
	if (store_sync(&s, s.log, store_end(&s, s.log)) == 0)
		durable_check("a sync() after truncate()");
	for (uint8_t id = 2; id < 4; id++)
		append_marked(&s, t, store_queue(&s, "T", id), 200, id);
	if (store_sync_queues(&s) != 0)
		trial_broken("sync_queues() failed although no system call failed; sync_queues() "
			     "was expected to succeed");
	durable_check("sync_queues()");
	check_gradual_sync(&s, t);
	if (store_sync(&s, s.log, store_end(&s, s.log) + 1) != MOSAIC_E_INVAL)
		trial_broken("a sync up to an offset beyond the end of the commit log returned the "
			     "wrong status; sync() must return MOSAIC_E_INVAL for such an offset");
	append_marked(&s, t, s.log, 5000, 9);
	bool is_unseen = survives_power(t) && durable_is_unseen();
	store_finish(&s);
	durable_check("close()");
	if (is_unseen)
		trial_skip("not tested because the plugin uses io_uring or a socket, where the kit "
			   "cannot see which bytes are synced");
}

/* ---- syncs ---- */

#define SYNCS 20

struct in_order {
	struct mosaic_sync syncs[SYNCS];
	uint32_t n_done, is_all;
};

static void next_done(struct mosaic_req *req)
{
	struct in_order *o = req->data;
	if (req < &o->syncs[o->n_done].req)
		trial_breaks(RULE_REQUESTS, "the plugin completed a sync twice; each request must "
					    "complete exactly once");
	if (req != &o->syncs[o->n_done].req)
		trial_broken("sync request %u completed before sync request %u, which requested a "
			     "lower offset; the store plugin must complete pending syncs in the "
			     "order of their offsets",
			     (uint32_t)((struct mosaic_sync *)(void *)req - o->syncs), o->n_done);
	o->is_all = ++o->n_done == SYNCS;
}

static void syncs_end_in_order(const struct trial *t)
{
	struct in_order o = { .n_done = 0 };
	struct store s;
	store_open(&s, t, 0);
	for (int i = 0; i < SYNCS; i++) {
		store_append(&s, s.log, 1 + mosaic_kit_draw(s.kit, 9000), 1);
		o.syncs[i] = (struct mosaic_sync){ .req = { .done = next_done, .data = &o },
						   .upto = store_end(&s, s.log) };
		int32_t rc = s.ops->sync(s.log, &o.syncs[i]);
		if (rc < 0)
			trial_broken("sync request %d of %d was rejected with status %d; the store "
				     "must accept a sync while others are pending",
				     i + 1, SYNCS, rc);
		if (rc == 0) /* done already: before all others */
			next_done(&o.syncs[i].req);
	}
	if (!trial_until(s.kit, &o.is_all))
		trial_broken("%u of %d syncs never completed; every accepted sync must complete",
			     SYNCS - o.n_done, SYNCS);
	store_finish(&s);
}

/* False: a sync makes no such call. */
static bool fail_once(const struct trial *t, enum fault what)
{
	struct store s;
	store_open(&s, t, 0);
	store_append(&s, s.log, 5000, 1);
	if (store_sync(&s, s.log, 5000) != 0)
		trial_broken("a sync failed although no system call failed; the sync was expected "
			     "to succeed");
	if (what == FAULT_MARKED_SYNC)
		mark_next_append(&s, t, s.log, 5000, 1);
	faults_set_all(what, 1);
	uint64_t before = faults_seen(what);
	bool is_synced = store_try_append(&s, s.log, 5000, 1) == 0 &&
			 store_sync(&s, s.log, 10000) >= 0;
	faults_set_all(what, 0);
	if (is_synced) {
		/* A write may have been one of zeros ahead; then the bytes are there. */
		if (what != FAULT_WRITE && faults_seen(what) > before && !durable_is_unseen())
			trial_broken("a sync succeeded although the system call returned EIO; the "
				     "sync must fail with an error");
		store_close(&s);
		trial_end(s.kit);
		store_open(&s, t, 10000);
		store_check(&s, s.log, 0, 10000, 1);
		store_finish(&s);
		return false;
	}
	for (int i = 0; i < 3; i++) {
		if (store_try_append(&s, s.log, 5000, 1) == 0 &&
		    store_sync(&s, s.log, store_end(&s, s.log)) >= 0)
			trial_broken("a later sync succeeded after a sync had failed; after one "
				     "failure, every sync must fail");
	}
	if (store_sync(&s, s.log, 10000) >= 0)
		trial_broken("a failed sync succeeded when it was repeated; after one failure, "
			     "every sync must fail");
	store_close(&s);
	if (mosaic_kit_failures(s.kit) != 1)
		trial_broken("after a failed sync, host->fail() was called %u times instead of "
			     "once",
			     mosaic_kit_failures(s.kit));
	trial_end(s.kit);
	store_open(&s, t, 5000);
	if (s.was_clean)
		trial_broken("open() reported a clean shutdown (\"was_clean\" is 1) after a sync "
			     "had failed in the previous run; expected 0, so that the broker runs "
			     "recovery");
	store_finish(&s);
	return true;
}

static void a_failure_is_final(const struct trial *t)
{
	if (!survives_power(t))
		trial_skip("not tested because the plugin does not claim to survive a power "
			   "failure (MOSAIC_STORE_CAP_SYNC)");
	if (!fail_once(t, FAULT_SYNC))
		trial_skip("the plugin does not sync through the C library, so failures cannot be "
			   "injected");
	fail_once(t, FAULT_WRITE);
	/* While every sync fails, an unrelated one, such as that of a preallocated segment, can
	 * fail the store and hide that the result for the log's data is ignored. */
	fail_once(t, FAULT_MARKED_SYNC);
}

/* ---- kill -9 ---- */

struct kit_progress {
	uint64_t committed, synced, written;
};

/* Runs `live` in a child process, which must end with SIGKILL. Returns the child's progress. */
static struct kit_progress run_and_kill(const struct trial *t,
					void (*live)(const struct trial *, struct kit_progress *))
{
	if (!store_lasts(t))
		trial_skip("not tested because the plugin does not keep data across restarts");
	struct kit_progress *p =
		mmap(NULL, sizeof(*p), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pid_t child = trial_fork();
	int status;
	if (child == 0) {
		live(t, p);
		kill(getpid(), SIGKILL);
		_exit(1);
	}
	if (child < 0 || waitpid(child, &status, 0) != child)
		trial_skip("cannot create a child process");
	if (!WIFSIGNALED(status) || WTERMSIG(status) != SIGKILL)
		trial_broken("the plugin exited or crashed during the test; a plugin must not "
			     "terminate the process");
	return *p;
}

static void append_and_sync(const struct trial *t, struct kit_progress *p)
{
	struct store s;
	store_open(&s, t, 0);
	store_reopen(&s, t); /* the mark of a clean end must not outlive the next open() */
	for (uint64_t n = 1 + mosaic_kit_draw(s.kit, 300); n > 0; n--) {
		store_append(&s, s.log, 1 + mosaic_kit_draw(s.kit, 3000), 1);
		p->committed = store_end(&s, s.log);
		if (mosaic_kit_draw(s.kit, 10) == 0 && store_sync(&s, s.log, p->committed) == 0)
			p->synced = p->committed;
	}
}

static void a_kill_takes_nothing_that_was_promised(const struct trial *t)
{
	uint64_t caps = t->plugin->desc.caps;
	struct store s;
	struct kit_progress p = run_and_kill(t, append_and_sync);
	uint64_t kept = caps & MOSAIC_STORE_CAP_CRASH ? p.committed : p.synced;
	store_open(&s, t, kept);
	if (s.was_clean)
		trial_broken("open() reported a clean shutdown (was_clean is 1) after kill -9; "
			     "expected 0, so that the broker runs recovery");
	store_check(&s, s.log, 0, kept, 1);
	store_finish(&s);
	store_open(&s, t, kept);
	if (!s.was_clean)
		trial_broken("open() reported a crash (was_clean is 0) after a successful close(); "
			     "expected 1");
	store_check(&s, s.log, 0, kept, 1);
	store_finish(&s);
}

static int32_t write_out(struct store *s, struct mosaic_sync *req)
{
	uint32_t n_done;
	trial_expect(&req->req, &n_done);
	return trial_ended(s->kit, "write_out()", s->ops->write_out(s->log, req), &req->req,
			   &n_done);
}

/* Returns the offset that write_out() reports after more bytes were appended. */
static uint64_t append_and_write_out(struct store *s)
{
	store_append(s, s->log, 1 + mosaic_kit_draw(s->kit, 30000), 1);
	uint64_t end = store_end(s, s->log);
	struct mosaic_sync req = { .upto = end };
	return write_out(s, &req) == 0 ? req.upto : 0;
}

static void write_out_repeatedly(const struct trial *t, struct kit_progress *p)
{
	struct store s;
	store_open(&s, t, 0);
	for (uint64_t n = 1 + mosaic_kit_draw(s.kit, 50); n > 0; n--)
		p->written = append_and_write_out(&s);
}

static void written_bytes_survive_a_kill(const struct trial *t)
{
	struct store s;
	if (!t->plugin->ops.store.write_out)
		trial_skip("not tested because the plugin has no write_out() function");
	uint64_t written = run_and_kill(t, write_out_repeatedly).written;
	store_open(&s, t, written);
	store_check(&s, s.log, 0, written, 1);
	written = append_and_write_out(&s);
	if (written != store_end(&s, s.log))
		trial_broken("write_out() for the whole commit log failed or reported another "
			     "offset; it must succeed and report the end of the log");
	struct mosaic_sync beyond = { .upto = written + 1 };
	if (write_out(&s, &beyond) != MOSAIC_E_INVAL)
		trial_broken("write_out() beyond the end of the commit log did not return "
			     "MOSAIC_E_INVAL as required");
	store_finish(&s);
}

/* ---- segments, cuts, pins ---- */

static void no_room_spans_two_segments(const struct trial *t)
{
	struct store s;
	store_open(&s, t, 0);
	store_needs_small_segments(&s);
	s.looks_at_room = true;
	store_append(&s, s.log, s.segment * 2 + 100, 1);
	store_check(&s, s.log, 0, s.segment * 2 + 100, 1);
	store_finish(&s);
}

static void what_is_cut_stays_away(const struct trial *t)
{
	struct mosaic_read read;
	struct store s;
	store_open(&s, t, 0);
	uint64_t end = 50000 + (s.segment <= SMALL_SEGMENT ? s.segment : 0);
	struct mosaic_stream *queue = store_queue(&s, "T", 0);
	store_append(&s, s.log, end, 1);
	store_append(&s, queue, 2000, 1);
	if (store_sync(&s, s.log, end) != 0 || store_sync_queues(&s) != 0 ||
	    store_truncate(&s, queue, 400) != 0)
		trial_broken("sync(), sync_queues() or truncate() failed with valid arguments on "
			     "the commit log or a consume queue; all three calls were expected to "
			     "succeed");
	store_has(&s, queue, 0, 400, 1);
	if (store_truncate(&s, s.log, end + 1) != MOSAIC_E_INVAL)
		trial_broken("truncate() beyond the end of the commit log did not return "
			     "MOSAIC_E_INVAL as required");
	if (store_truncate(&s, s.log, 20000) != 0 || store_end(&s, s.log) != 20000)
		trial_broken("truncate() to offset 20000 failed or left the wrong length: the log "
			     "ends at offset %llu; expected success and an end offset of 20000",
			     (unsigned long long)store_end(&s, s.log));
	if (store_read(&s, s.log, 20000, 1, &read) != MOSAIC_E_NOTFOUND)
		trial_broken("bytes beyond the truncation point are still readable; read() must "
			     "return MOSAIC_E_NOTFOUND for them");
	store_append(&s, s.log, 100, 2);
	store_check(&s, s.log, 0, 20000, 1);
	store_check(&s, s.log, 20000, 20100, 2);
	store_finish(&s);
	if (!store_lasts(t))
		return;
	s.kit = trial_kit(t);
	if (store_try_open(&s, t) != 0)
		trial_broken("the store failed to reopen: %s", s.error.text);
	struct mosaic_stream_name name = { .kind = MOSAIC_COMMIT_LOG };
	s.ops->stream_open(s.store, &name, &s.log);
	if (!store_is_zero(&s, s.log, 20100, end) || !store_is_zero(&s, s.log, end - 100, end))
		trial_broken("truncated bytes reappeared after a restart; bytes removed by "
			     "truncate() must not come back");
	store_has(&s, store_queue(&s, "T", 0), 0, 400, 1);
	store_finish(&s);
}

static void look_at_pinned(const struct mosaic_read *read, const char *after)
{
	for (uint32_t i = 0; i < read->len; i++)
		if (read->ptr[i] != store_byte(read->offset + i, 1))
			trial_broken("bytes that read() had returned changed after %s; such bytes "
				     "must stay unchanged until the reader releases them with "
				     "unpin()", after);
}

static void pinned_bytes_stay(const struct trial *t)
{
	struct mosaic_read log, unit;
	struct mosaic_req req;
	struct store s;
	uint32_t n_done;
	store_open(&s, t, 0);
	store_needs_small_segments(&s);
	struct mosaic_stream *queue = store_queue(&s, "T", 0);
	store_append(&s, s.log, s.segment * 2 + 100, 1);
	store_append(&s, queue, 12000, 1);
	if (store_read(&s, s.log, 4000, 4000, &log) != 0 ||
	    store_read(&s, queue, 0, 200, &unit) != 0)
		trial_broken("committed bytes cannot be read; read() must succeed for data "
			     "appended with commit()");
	if (store_trim(&s, s.log, s.segment) != 0 || store_trim(&s, queue, 8000) != 0)
		trial_broken("trim(), which deletes old segments, failed while a reader still held "
			     "bytes returned by read(); trim() must succeed even before the reader "
			     "releases the bytes with unpin()");
	store_append(&s, s.log, s.segment * 2, 2); /* where memory is used again */
	look_at_pinned(&log, "trim()");
	if (store_drop(&s, queue) != 0)
		trial_broken("stream_drop(), which deletes a consume queue, failed while a reader "
			     "still held bytes returned by read(); stream_drop() must succeed even "
			     "before the reader releases the bytes with unpin()");
	store_append(&s, store_queue(&s, "T", 0), 200, 2);
	look_at_pinned(&unit, "stream_drop()");
	trial_expect(&req, &n_done);
	if (trial_ended(s.kit, "close()", s.ops->close(s.store, &req), &req, &n_done) != 0)
		trial_broken("close() failed while a reader still held bytes returned by read(); "
			     "close() must succeed even before the reader releases the bytes with "
			     "unpin()");
	look_at_pinned(&log, "close()");
	look_at_pinned(&unit, "close()");
	s.ops->unpin(s.log, &log);
	s.ops->unpin(queue, &unit); /* only a name by now */
	s.ops->destroy(s.store);
	trial_end(s.kit);
}

static void saves_keep_their_order(struct store *s)
{
	static const uint8_t digits[] = "01234567";
	struct mosaic_doc docs[8];
	uint32_t n_done[8];
	for (size_t i = 0; i < ARRAY_LEN(docs); i++) {
		docs[i] = (struct mosaic_doc){ .name = "many", .content = &digits[i], .len = 1 };
		trial_expect(&docs[i].req, &n_done[i]);
		int32_t rc = s->ops->doc_save(s->store, &docs[i]);
		if (rc < 0)
			trial_broken("doc_save(), which saves a metadata file, was rejected with "
				     "status %d while another save was in progress; the store must "
				     "accept overlapping saves and apply them in order", rc);
		n_done[i] += rc == 0;
	}
	store_load(s, "many", "7", NULL);
	for (size_t i = 0; i < ARRAY_LEN(docs); i++)
		trial_wait(s->kit, "doc_save()", &docs[i].req, &n_done[i]);
}

/* Files cannot grow beyond a part of the new text, as if the power went there. */
static void a_torn_save_leaves_one_whole(struct store *s, const struct trial *t)
{
	static const char old[] = "a text that no other file has";
	char text[20000] = "";
	struct rlimit was;
	if (survives_power(t))
		durable_expect((const uint8_t *)old);
	if (store_save(s, DURABLE_DOCUMENT, old, 0) == 0)
		durable_check_document();
	getrlimit(RLIMIT_FSIZE, &was);
	struct rlimit small = { sizeof(text) / 2, was.rlim_max };
	setrlimit(RLIMIT_FSIZE, &small);
	int32_t rc = store_save(s, DURABLE_DOCUMENT, memset(text, 'x', sizeof(text) - 1), 0);
	setrlimit(RLIMIT_FSIZE, &was);
	store_close(s);
	trial_end(s->kit);
	store_open(s, t, 0);
	store_load(s, DURABLE_DOCUMENT, rc == 0 ? text : old, NULL);
}

static void documents_are_replaced_whole(const struct trial *t)
{
	struct mosaic_doc held;
	struct store s;
	store_open(&s, t, 0);
	store_load(&s, "config/x.json", NULL, NULL);
	if (store_save(&s, "config/x.json", "first", 0) != 0)
		trial_broken("doc_save() failed");
	store_load(&s, "config/x.json", "first", &held);
	if (store_save(&s, "config/x.json", "the second", MOSAIC_DOC_BACKUP) != 0)
		trial_broken("a second doc_save() of the same metadata file failed; doc_save() "
			     "must replace the file's content");
	if (held.len != 5 || memcmp(held.content, "first", 5) != 0)
		trial_broken("a loaded metadata file changed in memory before the caller released "
			     "it with doc_release(); the content returned by doc_load() must stay "
			     "unchanged until that call");
	s.ops->doc_release(s.store, &held);
	store_load(&s, "config/x.json", "the second", NULL);
	store_load(&s, "config/x.json.bak", "first", NULL);
	store_save(&s, "config/x.json", "", 0);
	store_load(&s, "config/x.json", "first", &held);
	if (!(held.flags & MOSAIC_DOC_IS_BACKUP))
		trial_broken("a metadata file was empty, and doc_load() returned the file's backup "
			     "without setting the flag MOSAIC_DOC_IS_BACKUP; the flag must be set "
			     "whenever the backup is returned");
	s.ops->doc_release(s.store, &held);
	saves_keep_their_order(&s);
	if (!store_reopen(&s, t))
		return;
	store_load(&s, "many", "7", NULL);
	a_torn_save_leaves_one_whole(&s, t);
	store_finish(&s);
}

void life_of_store(const struct trial *t, struct mosaic_kit *kit)
{
	struct mosaic_stream_name log = { .kind = MOSAIC_COMMIT_LOG };
	struct mosaic_stream_name queue = { MOSAIC_CONSUME_QUEUE, 3, "T" };
	struct store s = { .kit = kit, .may_fail_reads = true };
	struct mosaic_stream *stream;
	if (store_try_open(&s, t) < 0)
		return;
	if (s.ops->stream_open(s.store, &log, &s.log) >= 0 && store_truncate(&s, s.log, 0) >= 0) {
		for (int i = 0; i < 3 && store_try_append(&s, s.log, 20000, 1) >= 0; i++)
			if (store_sync(&s, s.log, store_end(&s, s.log)) >= 0)
				store_check(&s, s.log, 0, store_end(&s, s.log), 1);
	}
	if (s.ops->stream_open(s.store, &queue, &stream) >= 0)
		store_try_append(&s, stream, 2000, 1);
	store_save(&s, "config/x.json", "text", 0);
	store_close(&s);
}

const struct rule store_rules[] = {
	{ "STORE-01", "committed bytes can be read immediately",
	  "After commit() has returned, read() must return the new bytes without waiting for a "
	  "disk write. A waiting consumer can then receive a message as soon as it arrives.",
	  committed_is_readable_at_once },
	{ "STORE-02", "a successful sync makes the requested bytes durable",
	  "sync() may succeed only when all bytes below `upto` would survive a power failure, "
	  "because the broker then acknowledges them. It writes the offset that it has reached "
	  "back to `upto`, and it rejects an offset beyond the end of the stream. sync_queues() "
	  "and close() must also sync their data. If the plugin declares MOSAIC_STORE_CAP_SYNC, "
	  "the kit looks for the matching fsync(), fdatasync() or msync() call. It cannot do that "
	  "if the plugin uses io_uring or a socket.",
	  a_sync_covers_what_it_was_asked_for },
	{ "STORE-03", "syncs complete in the order of their offsets",
	  "The host may have several syncs pending, and expects the oldest to complete first. One "
	  "disk sync may complete several requests.",
	  syncs_end_in_order },
	{ "STORE-04", "after a failed write or sync, every later sync fails",
	  "The store must also call host->fail(), once. Retrying is not safe: the kernel may have "
	  "discarded the unwritten data, so a second sync could succeed although the data is lost.",
	  a_failure_is_final },
	{ "STORE-05", "synced data survives kill -9",
	  "A reopened store must contain all synced data. With MOSAIC_STORE_CAP_CRASH, it must "
	  "also contain all bytes that were committed to the commit log before the first call "
	  "of allow_buffering(). open() sets `was_clean` to 1 only if the previous run ended with "
	  "a successful close(). If it is 0, the host runs its recovery.",
	  a_kill_takes_nothing_that_was_promised },
	{ "STORE-06", "reserved space never crosses a segment boundary",
	  "If the rest of the segment is too small, reserve() returns MOSAIC_E_LIMIT and reports "
	  "how many bytes are left. The host fills those bytes with padding and calls reserve() "
	  "again. Apache RocketMQ's file format requires this.",
	  no_room_spans_two_segments },
	{ "STORE-07", "truncated bytes do not come back",
	  "After truncate(), read() must not return bytes beyond the new end. After a restart, "
	  "those bytes must be absent or zero. Otherwise recovery would treat them as messages.",
	  what_is_cut_stays_away },
	{ "STORE-08", "the bytes from read() stay valid until unpin()",
	  "read() returns a pointer into the store's memory. These bytes are *pinned*: they must "
	  "stay readable and unchanged until the host calls unpin(), even after trim(), "
	  "stream_drop() or close(). The host may still be sending them to a consumer when their "
	  "segment is deleted.",
	  pinned_bytes_stay },
	{ "STORE-09", "a metadata file is replaced atomically",
	  "If doc_save() is interrupted, doc_load() must return the complete old or new content. "
	  "Saves take effect in the order of the calls. Loaded content stays valid until "
	  "doc_release(). With MOSAIC_DOC_BACKUP, the store keeps the old content as NAME.bak, "
	  "and loads that backup if the file is empty.",
	  documents_are_replaced_whole },
	{ "STORE-10", "each name has its own stream, also after a restart",
	  "Copy the name in stream_open(), because it is valid only during the call. A topic name "
	  "can be 255 bytes long. Return MOSAIC_E_UNSUPPORTED for an unknown kind of stream. "
	  "After a restart, a persistent store must list every consume queue through stream_at(), "
	  "and each queue must end where it did before.",
	  streams_are_kept_apart_and_found_again },
	{ "STORE-11", "trim() deletes only whole segments below the given offset",
	  "It never deletes the segment that contains the end of the stream. Afterwards, "
	  "stream_info() reports the first remaining offset as `begin`, also after a restart. "
	  "Deleting one segment too many loses messages.",
	  a_trim_takes_whole_segments_below },
	{ "STORE-12", "stream_drop() deletes the stream",
	  "Opening the same name again must give an empty stream, so that a recreated topic does "
	  "not contain the messages of the deleted one. Other streams must not change.",
	  a_dropped_stream_is_gone },
	{ "STORE-13", "an empty stream can start at any offset",
	  "A new slave uses start_at() to begin in the middle of its master's log, possibly above "
	  "4 GiB. start_at() must return an error if the stream is not empty.",
	  an_empty_stream_can_start_anywhere },
	{ "STORE-14", "close() completes after all other requests",
	  "The host frees all requests when the store has closed. If a room() request is still "
	  "waiting for free space, complete it first, with an error if necessary. Whichever "
	  "request completes last must let close() continue, or the broker cannot stop or change "
	  "its role. The kit also closes the store during each kind of uncached read.",
	  close_ends_after_all_requests },
	{ "STORE-15", "an index file can be written at any offset",
	  "This rule applies if the store implements write(). truncate() sets the size of the "
	  "file, and write() must accept any range within that size. Bytes that were never "
	  "written read as zero.",
	  an_index_is_written_anywhere },
	{ "STORE-16", "space() reports the disk usage and the age of the log",
	  "This rule applies if the store implements space(). `oldest_ms` is the time of the last "
	  "write to the first segment, in milliseconds since 1970. The broker uses these values "
	  "to decide when to delete old messages.",
	  space_is_told },
	{ "STORE-17", "only one process can open a store",
	  "Two brokers that write to one log would corrupt it. open() must take a lock, and must "
	  "fail with an error text if another process holds that lock.",
	  a_folder_has_one_user },
	{ "STORE-18", "read_scattered() returns the same bytes as read()",
	  "This rule applies if the store implements read_scattered(). The host may have more "
	  "than 100 of these reads pending. It treats a short or different result as a damaged "
	  "record.",
	  scattered_reads_are_reads },
	{ "STORE-19", "repair() replaces exactly the given bytes, also in caches",
	  "This rule applies if the store implements repair(), with which the host overwrites a "
	  "damaged record with a copy from another replica. Update every cache and write buffer "
	  "that holds the range. Otherwise consumers still get the damaged bytes, or a later "
	  "write puts them back on the disk.",
	  a_repair_replaces_only_its_range },
	{ "STORE-20", "bytes survive kill -9 after write_out()",
	  "This rule applies if the store implements write_out(). A slave confirms these bytes to "
	  "its master without a sync, so they must be in the commit log after a restart of the "
	  "process. write_out() rejects an offset beyond the end of the log.",
	  written_bytes_survive_a_kill },
	{ "STORE-21", "each read has its own pin",
	  "Several consumers can read the same bytes at the same time. The bytes must stay valid "
	  "until every one of these reads has been passed to unpin().",
	  each_read_has_its_own_pin },
	{ "STORE-22", "a metadata file can contain any bytes",
	  "The content may include NUL bytes and may be several MiB long. Names that differ only "
	  "in their directory or suffix are different files.",
	  documents_hold_any_bytes },
	{ "STORE-23", "stream_open() creates no files",
	  "A broker can open many consume queues that never receive a message. Create a queue's "
	  "files when the first bytes are appended.",
	  an_unused_queue_has_no_files },
	{ "STORE-24", "completed changes survive kill -9",
	  "Once sync_queues(), truncate(), stream_drop() or doc_save() has completed, its effect "
	  "must not depend on a later close().",
	  completed_changes_survive_a_kill },
	{ "STORE-25", "after distrust(), the next sync covers the bytes again",
	  "This rule applies if the store implements distrust(). After a crash, readable bytes "
	  "may never have reached the disk. The host marks them with distrust().",
	  distrusted_bytes_are_synced_again },
	{ "STORE-26", "a full disk loses nothing, and appends resume when there is space",
	  "The kit makes posix_fallocate() fail with ENOSPC. reserve() must then return "
	  "MOSAIC_E_NOSPACE, and reads must keep working. Do not call host->fail(): complete "
	  "room() when an append may succeed again.",
	  a_full_disk_is_survived },
	{ NULL, NULL, NULL, NULL },
};
