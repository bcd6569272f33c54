/*
 * What the stores with files share: the store, its consume queues, documents and threads. What
 * differs is the commit log, struct log_engine; each store has one.
 *
 * Threads: the core owns everything in these structs. What a job works on is copied into the job or
 * kept alive and untouched by a pin, a reference or a flag until the job is back.
 *   helper  store-mmap: prepares segments and pages ahead of the writer
 *   queue_writer  writes and truncates consume-queue files. With thousands of queues that takes
 *           seconds, during which the helper must keep preparing pages
 *   index_writer  creates, writes and deletes index files
 *   documents  loads and saves metadata files; the first send to a new topic waits for one
 *   syncer  syncs of the commit log, what acknowledgements wait for; where the engine needs one
 *   reader  store-mmap: brings in what is cold; gives way to all others
 *   slow    what no send waits for: syncs of consume queues and index files, deletions, cuts of
 *           segments, open and close; open has a few more for the consume queues, while it lasts
 * In the headers of the stores [slow] and [helper] are these, [worker] is any of them.
 */
#ifndef STORE_COMMON_STORE_H
#define STORE_COMMON_STORE_H

#include "folder.h"
#include "log_folders.h"
#include "names.h"
#include "pending.h"
#include "presence.h"
#include "progress.h"
#include "worker.h"

#include <mosaic/draft/reopen.h>
#include <mosaic/draft/volumes.h>
#include <stdbool.h>
#include <stddef.h>

#define QUEUE_UNIT 20
#define PAGE_BYTES 4096 /* what files are written in; memory may have larger pages */
#define STORE_UNLIMITED (UINT64_C(1) << 60) /* can be added to any offset */

struct store_options {
	const char *dir;
	const char *log_folders; /* with commas between them */
	uint64_t segment_bytes;
	uint64_t queue_segment_bytes;
	uint64_t cold_read_rate; /* bytes a second */
	uint64_t prefault_bytes; /* store-mmap */
	uint64_t tail_bytes;     /* store-uring, this and what follows */
	uint64_t cache_bytes;
	uint8_t uses_sqpoll;
	uint8_t uses_direct; /* store-mmap */
};

struct mosaic_stream {
	struct name name; /* first: names.c */
	struct mosaic_store *store;
};

struct log_stream; /* the commit log: log_stream.h */
struct log_segment;
struct log_cut;
struct cqueue;
struct queue_file;
struct queue_batch;

/*
 * What differs between the commit logs of the stores: how bytes get from memory to the files and
 * back. The engine's own log begins with a struct log_stream. All [core] but for those that say
 * otherwise; those named as in struct mosaic_store_ops do what is said there.
 */
struct log_engine {
	const char *plugin; /* its name, for texts */

	/* ---- life ---- */

	/* Makes an empty log before anything is read, and starts what it needs. */
	int32_t (*create)(struct mosaic_store *store, struct log_stream **log,
			  struct mosaic_error *error);
	void (*destroy)(struct log_stream *log);
	/* [slow] The directory is ours: can it be used at all? 0, or E_... with open_error. */
	int32_t (*check)(struct log_stream *log);
	/* [slow] An open file of a segment, in order of start; it is closed by the caller. 0 or
	 * an errno. */
	int (*found)(struct log_stream *log, uint64_t start, int fd);
	/* [slow] All are found; begin, end and synced are set. 0 or an errno. */
	int (*found_all)(struct log_stream *log);
	/* Close begins: ends pauses. */
	void (*hurry)(struct log_stream *log);
	/* After everything: nothing comes back any more. May be NULL. */
	void (*stop)(struct log_stream *log);

	/* ---- bytes ---- */

	int32_t (*reserve)(struct log_stream *log, uint32_t max_len, struct mosaic_span *room);
	void (*commit)(struct log_stream *log, uint32_t len);
	/* Whether reserve() would lend something now. */
	bool (*has_room)(const struct log_stream *log);
	int32_t (*read)(struct log_stream *log, uint64_t offset, uint32_t len, bool is_scattered,
			struct mosaic_read *read);
	void (*unpin)(struct mosaic_read *read); /* pin[1] has MOSAIC_COMMIT_LOG in its low half */
	/* Somebody waits in log->syncs, unless that was a false alarm. */
	void (*start_sync)(struct log_stream *log);
	/* Returns true if the files have all of the log that lies below `offset`. NULL if they have
	 * each byte as soon as it is committed. */
	bool (*has_written)(const struct log_stream *log, uint64_t offset);

	/* ---- segments ---- */

	/* Has the next one made, when it is time. */
	void (*look_ahead)(struct log_stream *log);
	/* Nobody uses it any more. May be NULL. */
	void (*segment_leaves)(struct log_segment *segment);
	/* Closes the descriptors of segments that are not in use. May be NULL. */
	void (*close_idle)(struct log_stream *log);
	/* [any] Then it is closed. */
	void (*segment_close)(struct log_segment *segment);
	/* Old ones have gone, `begin` has moved. May be NULL. */
	void (*trimmed)(struct log_stream *log);

	/* ---- cuts ---- */

	/* Whether nothing is being written, so that a cut may begin. When that changes the engine
	 * calls clog_cut_step(). */
	bool (*is_still)(const struct log_stream *log);
	/* The end has jumped: backwards, or an empty log to another place. */
	void (*end_moved)(struct log_stream *log);
	/* The next three may be NULL. Forgets what memory has above `to`; false: no memory. */
	bool (*cut_memory)(struct log_stream *log, uint64_t to);
	/* [slow] The file of cut->partial is as it should be. 0 or an errno. */
	int (*cut_reopen)(struct log_cut *cut);
	/* The files are cut; may fail the job. */
	void (*cut_done)(struct log_stream *log, struct log_cut *cut);

	/* May be NULL. A repair has ended; `write` is NULL if the repair has failed. */
	void (*repaired)(struct log_stream *log, const struct mosaic_write *write);
};

struct mosaic_store {
	const struct mosaic_host *host;
	const struct log_engine *engine;
	struct store_options options;
	int dir_fd, lock_fd; /* -1: not open */
	struct worker helper, queue_writer, index_writer, documents, syncer, slow;
	struct name_set names;     /* consume queues; the commit log is not among them */
	struct name_set indexes;   /* files of the index */
	struct name_set folders;   /* queue_alias.c; empty unless ignores_case */
	bool ignores_case;         /* the volume of the consume queues does */
	struct log_stream *log; /* NULL before open */
	/* See "Under a memory limit" in README.md. Both are constant. */
	uint64_t max_unsynced;   /* bytes of the commit log, or STORE_UNLIMITED */
	uint64_t writeback_step; /* a quarter of that; under a limit, at most 32 MiB */

	struct cqueue *dirty;                 /* queues whose end is not durable, in any order */
	uint32_t n_dirty;                    /* with those that the batch has not looked at yet */
	struct cqueue *zombies;               /* dropped, files not yet deleted */
	struct queue_file *lru_new, *lru_old;
	uint32_t n_files;
	uint32_t n_queue_writes;      /* in progress */
	uint32_t max_queue_unwritten; /* bytes of one queue, above which its appends wait */
	struct mosaic_timer queue_retry;
	uint64_t seen_log_end, paces_until_ns; /* state of cqueue_should_pace() */
	struct queue_batch *batch, *batches_waiting; /* sync_queues under way; next ones */

	struct mosaic_volumes *volumes;     /* NULL if the host lacks the extension */
	struct mosaic_reopen_state *reopen; /* NULL if the host lacks the extension */
	struct kept_queues *keeps;          /* close() moves the queues there, unsynced; or NULL */
	bool has_adopted;                   /* the queues and the lock of the previous instance */
	atomic_bool skips_queue_work;       /* [any] the next instance writes and syncs them */

	struct mosaic_req batch_req;
	bool is_batch_posted;

	struct pending pending;
	bool is_open, is_closing;
	bool is_broken;        /* after the first error of the disk */
	bool was_clean;        /* the last user has closed it */
	bool found_abort;      /* the file, which a clean stop may leave for Apache RocketMQ */
	bool leaves_abort;     /* the host has requested that */
	bool had_log_folder;   /* when it was opened */
	bool lacked_log;       /* then it had queues, and no file of the commit log */
	const char *segment_tmp; /* log_files.h */
	struct log_folders log_folders;
	struct presence presence;
	struct store_progress progress;
	bool was_broken;       /* the last user's disk failed: its cache is not believed */
	struct store_ends *clean_stop; /* while the store opens; NULL if there is no valid record */
	bool has_recorded_ends;        /* it was opened with one, so a volume lacks holes */
	bool is_saved;         /* everything was synced by close() */
	uint64_t lost_told_ns; /* when it was last said that something cannot be read */
	uint64_t waits_told_ns; /* that descriptors or memory are out */
	uint64_t queue_told_ns; /* the same, of a consume queue */
	uint64_t index_told_ns; /* that the index cannot be written */
	int32_t close_status;
	struct mosaic_req *close_req;
	struct mosaic_store_open *open_req;
	struct mosaic_req close_queues; /* the syncs that close() asks for */
	struct mosaic_sync close_sync;
	struct job job; /* open, then close */
	struct job fail_job;
	int32_t open_status;
	struct mosaic_error open_error;
};

/* [any] Returns false if a crash or a disk error may have left data only in the page cache. */
static inline bool store_trusts_cache(const struct mosaic_store *store)
{
	return store->was_clean && !store->was_broken;
}

/* Whether new requests are taken: 0 or E_CLOSED. */
int32_t store_state(const struct mosaic_store *store);
/* Accepts a request: counted until store_done(), or pending_end() if it is refused after
 * all. 0 or E_CLOSED. */
int32_t store_accept(struct mosaic_store *store);
void store_done(struct mosaic_store *store, struct mosaic_req *req, int32_t status);
/* The guards of every truncate, whose end must be inside of the stream, one at a time: a struct of
 * so many bytes, zeroed, and the request is accepted; or NULL, and *rc says why. */
void *store_cut_begin(struct mosaic_store *store, bool is_inside, bool is_cutting, size_t n_bytes,
		      int32_t *rc);
/* Ends an accepted request later, from the loop. */
void store_done_later(struct mosaic_store *store, struct mosaic_req *req, int32_t status);
/* STORE-04: broken for good; the host is told once. */
void store_fail(struct mosaic_store *store, int32_t code, int os_errno, const char *what,
		const char *object);
/* The same with a complete error text. */
void store_break(struct mosaic_store *store, const struct mosaic_error *error);
/* [slow] Why open() fails, for open_error; returns code. */
int32_t store_refuse(struct mosaic_store *store, int32_t code, int os_errno, const char *format,
		     ...) __attribute__((format(printf, 4, 5)));
/* The error of open() when a thread cannot be had; returns its code. */
int32_t store_no_threads(const struct mosaic_store *store, struct mosaic_error *error);
/* [core] For what may fail again and again: false within a second of the last time it was true. */
bool store_may_tell(const struct mosaic_store *store, uint64_t *told_ns);
/* [core] Something has run out for a moment, and the job is tried again. */
void store_tell_waiting(struct mosaic_store *store, const struct job *job);
void store_log(struct mosaic_store *store, uint32_t level, const char *event, const char *format,
	       ...) __attribute__((format(printf, 4, 5)));

/* The operations of a store, as in struct mosaic_store_ops; `create` is its own and calls
 * store_create(). */
int32_t store_create(const struct mosaic_host *host, const struct log_engine *engine,
		     const void *options, struct mosaic_store **out, struct mosaic_error *error);
int32_t store_open(struct mosaic_store *store, struct mosaic_store_open *req);
int32_t store_close(struct mosaic_store *store, struct mosaic_req *req);
void store_destroy(struct mosaic_store *store);

/* streams.c: the same, by the kind of the stream */
int32_t store_stream_at(struct mosaic_store *store, uint32_t index,
			struct mosaic_stream_name *name);
int32_t store_stream_open(struct mosaic_store *store, const struct mosaic_stream_name *name,
			  struct mosaic_stream **out);
void store_stream_info(struct mosaic_stream *stream, struct mosaic_stream_info *info);
int32_t store_stream_drop(struct mosaic_stream *stream, struct mosaic_req *req);
int32_t store_reserve(struct mosaic_stream *stream, uint32_t max_len, struct mosaic_span *room);
void store_commit(struct mosaic_stream *stream, uint32_t len);
int32_t store_room(struct mosaic_stream *stream, struct mosaic_req *req);
int32_t store_start_at(struct mosaic_stream *stream, uint64_t offset);
int32_t store_read(struct mosaic_stream *stream, uint64_t offset, uint32_t len,
		   struct mosaic_read *read);
int32_t store_read_scattered(struct mosaic_stream *stream, uint64_t offset, uint32_t len,
			     struct mosaic_read *read);
void store_unpin(struct mosaic_stream *stream, struct mosaic_read *read);
int32_t store_sync(struct mosaic_stream *stream, struct mosaic_sync *req);
int32_t store_sync_queues(struct mosaic_store *store, struct mosaic_req *req);
int32_t store_truncate(struct mosaic_stream *stream, uint64_t to, struct mosaic_req *req);
int32_t store_trim(struct mosaic_stream *stream, uint64_t below, struct mosaic_req *req);
int32_t store_write(struct mosaic_stream *stream, struct mosaic_write *write);
int32_t store_repair(struct mosaic_stream *stream, struct mosaic_write *write);
void store_distrust(struct mosaic_stream *stream, uint64_t from);

/* queue_sync.c */
int32_t store_sync_queues_gradually(struct mosaic_store *store, struct mosaic_req *req);

/* space.c */
int32_t store_space(struct mosaic_store *store, struct mosaic_space *space);

/* docs.c */
int32_t doc_load(struct mosaic_store *store, struct mosaic_doc *doc);
void doc_release(struct mosaic_store *store, struct mosaic_doc *doc);
int32_t doc_save(struct mosaic_store *store, struct mosaic_doc *doc);

#define STORE_OPS(its_create, ...)                                                                \
	{                                                                                         \
		.struct_size = sizeof(struct mosaic_store_ops), .create = its_create,             \
		.open = presence_open, .close = store_close, .destroy = store_destroy,            \
		.stream_at = store_stream_at, .stream_open = store_stream_open,                   \
		.stream_info = store_stream_info, .stream_drop = store_stream_drop,               \
		.reserve = store_reserve, .commit = store_commit, .room = store_room,             \
		.start_at = store_start_at, .read = store_read, .unpin = store_unpin,             \
		.sync = store_sync, .sync_queues = store_sync_queues,                             \
		.sync_queues_gradually = store_sync_queues_gradually,                             \
		.truncate = store_truncate, .trim = store_trim, .doc_load = doc_load,             \
		.doc_release = doc_release, .doc_save = doc_save, .space = store_space,           \
		.read_scattered = store_read_scattered, .repair = store_repair,                   \
		.write = store_write, .distrust = store_distrust, __VA_ARGS__                     \
	}

/* Options that every store with files has; the first of its table. */
#define STORE_OPTIONS                                                                              \
	{ "dir",                                                                                   \
	  MOSAIC_T_STRING,                                                                         \
	  MOSAIC_O_PATH,                                                                           \
	  offsetof(struct store_options, dir),                                                     \
	  "mosaic-data",                                                                           \
	  NULL,                                                                                    \
	  NULL,                                                                                    \
	  NULL,                                                                                    \
	  "Directory for all files of this broker. It is created if it does not "                  \
	  "exist" },                                                                               \
		{ "commitLog",                                                                     \
		  MOSAIC_T_STRING,                                                                 \
		  MOSAIC_O_PATH,                                                                   \
		  offsetof(struct store_options, log_folders),                                     \
		  NULL,                                                                            \
		  NULL,                                                                            \
		  NULL,                                                                            \
		  NULL,                                                                            \
		  "Directory of the commit log, or several separated by commas "                   \
		  "(storePathCommitLog). By default, the directory \"commitlog\" inside "          \
		  "\"dir\"" },                                                                     \
		{ "segment",                                                                       \
		  MOSAIC_T_SIZE,                                                                   \
		  0,                                                                               \
		  offsetof(struct store_options, segment_bytes),                                   \
		  "1GiB",                                                                          \
		  "4KiB",                                                                          \
		  "64GiB",                                                                         \
		  NULL,                                                                            \
		  "Size of a commit log segment file, a multiple of 4096 bytes "                   \
		  "(mappedFileSizeCommitLog). A message cannot be larger than a "                  \
		  "segment" },                                                                     \
		{ "queueSegment",                                                                  \
		  MOSAIC_T_SIZE,                                                                   \
		  0,                                                                               \
		  offsetof(struct store_options, queue_segment_bytes),                             \
		  "6000000",                                                                       \
		  "20",                                                                            \
		  "1GiB",                                                                          \
		  NULL,                                                                            \
		  "Size of a consume queue file, rounded up to a multiple of 20 bytes "            \
		  "(mappedFileSizeConsumeQueue)" },                                                \
	{                                                                                          \
		"coldRead", MOSAIC_T_SIZE, 0, offsetof(struct store_options, cold_read_rate),      \
			"0", "0", "64GiB", NULL,                                                   \
			"Maximum bytes per second read from disk for lagging consumers while "     \
			"messages are being written. The limit is raised to at least three times " \
			"the write rate. With 0, they read as fast as the disk can while its "    \
			"latency stays low"                                                        \
	}

#endif
