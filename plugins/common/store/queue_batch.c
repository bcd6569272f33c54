/*
 * What the threads do for a batch of consume queues: files and folders that are synced.
 *
 * No more syncs start after a failure. The job runs again if it only lacked a descriptor or
 * memory, and that second run would not see a write error that the first run had consumed.
 */
#include "queue_batch.h"

#include "io.h"
#include "sync_group.h"

#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <string.h>
#include <unistd.h>

#define SYNCFS_POLL_NS 5000000
/* A role change keeps a larger number of queues in memory, and cancels their gradual sync. */
#define QUEUES_FEW 32

/* Returns false if the job has failed, or if a role change has canceled it. */
static bool continues(struct job *job)
{
	if (job->status == 0 && job->store->skips_queue_work)
		job->status = MOSAIC_E_CANCELED;
	return job->status == 0;
}

/* Skips a path that has been trimmed or dropped meanwhile. */
static void add_path(struct job *job, struct sync_group *group, const char *path, bool is_directory)
{
	if (group->os_errno == 0 && continues(job))
		(void)sync_group_add_path(group, path, is_directory);
}

static void finish_group(struct job *job, struct sync_group *group)
{
	if (sync_group_finish(group) == 0)
		return;
	if (job->status == MOSAIC_E_CANCELED) /* must not hide a write error */
		job->status = 0;
	job_fail(job, group->os_errno,
		 group->is_directory_error ? "cannot sync a consume queue directory"
					   : "cannot sync a consume queue");
}

static int compare_topics(const void *a, const void *b)
{
	return strcmp(a, b);
}

static void keep_topic(void *topic)
{
	(void)topic; /* its queue owns it */
}

/* `seen` is a tsearch() tree. Without memory, a topic counts as new again, which costs a sync. */
static bool is_first_of_topic(void **seen, const char *topic)
{
	if (tfind(topic, seen, compare_topics))
		return false;
	(void)tsearch(topic, seen, compare_topics);
	return true;
}

/* Of the new queues, of their topics, of all: each once, as a disk may take a second for it. */
static void add_folders(struct job *job, struct sync_group *group)
{
	const struct queue_batch *batch = (const struct queue_batch *)job;
	void *seen = NULL;
	bool any = false;
	for (uint32_t i = 0; i < batch->n && job->status == 0; i++) {
		char path[QUEUE_PATH_BYTES];
		if (!batch->queues[i].is_new)
			continue;
		any = true;
		cqueue_folder(path, batch->queues[i].queue);
		add_path(job, group, path, true);
		*strrchr(path, '/') = '\0';
		if (is_first_of_topic(&seen, batch->queues[i].queue->base.name.topic))
			add_path(job, group, path, true);
	}
	tdestroy(seen, keep_topic);
	if (any) {
		add_path(job, group, QUEUE_FOLDER, true);
		add_path(job, group, ".", true);
	}
}

static void check_file(struct job *job, const char *path)
{
	int fd = io_open(job->store->dir_fd, path, O_RDWR);
	if (fd == -ENOENT) /* trimmed or dropped meanwhile */
		return;
	int rc = fd < 0 ? -fd : io_written(fd);
	if (rc != 0)
		job_fail(job, rc, "cannot sync a consume queue");
	if (fd >= 0)
		close(fd);
}

/* Adds each file of the queue that is not durable to `group`. If that is NULL, only checks the
 * files for write errors. */
static void for_each_file(struct job *job, const struct batch_queue *b, struct sync_group *group)
{
	uint64_t size = job->store->options.queue_segment_bytes;
	char path[QUEUE_PATH_BYTES];
	for (uint64_t start = b->from - b->from % size; start < b->upto && continues(job);
	     start += size) {
		cqueue_path(path, b->queue, start);
		if (group)
			add_path(job, group, path, false);
		else
			check_file(job, path);
	}
}

static void check_writeback(struct job *job)
{
	const struct queue_batch *batch = (const struct queue_batch *)job;
	for (uint32_t i = 0; i < batch->n && job->status == 0; i++) {
		for_each_file(job, &batch->queues[i], NULL);
		worker_pace(&job->store->slow);
	}
}

void batch_write_again(struct job *job)
{
	struct queue_batch *batch = (struct queue_batch *)job;
	uint64_t size = job->store->options.queue_segment_bytes;
	char path[QUEUE_PATH_BYTES];
	for (uint32_t i = 0; i < batch->n; i++) {
		const struct batch_queue *b = &batch->queues[i];
		for (uint64_t at = b->again_from, end; at < b->again_upto; at = end) {
			uint64_t start = at - at % size;
			end = start + size < b->again_upto ? start + size : b->again_upto;
			cqueue_path(path, b->queue, start);
			int fd = io_open(job->store->dir_fd, path, O_RDWR);
			if (fd == -ENOENT)
				continue;
			int rc = fd < 0 ? -fd : io_write_again(fd, at - start, end - start);
			if (rc != 0)
				job_fail(job, rc, "cannot rewrite a consume queue");
			if (fd >= 0)
				close(fd);
		}
	}
}

/* Owns the descriptor and uses nothing else, so it may outlive the store. NULL means success. */
static void *syncfs_main(void *descriptor)
{
	int fd = (int)(intptr_t)descriptor;
	intptr_t rc = syncfs(fd);
	close(fd);
	return (void *)rc;
}

/* syncfs() can take seconds and cannot be interrupted, so a role change leaves its thread behind.
 * The queues then stay dirty, and their next sync checks each file for write errors. */
static bool syncfs_unless_canceled(struct job *job)
{
	const struct mosaic_store *store = job->store;
	bool may_cancel = store->reopen && ((const struct queue_batch *)job)->is_gradual;
	int fd = may_cancel ? fcntl(store->dir_fd, F_DUPFD_CLOEXEC, 0) : -1;
	pthread_t thread;
	if (fd < 0)
		return syncfs(store->dir_fd) == 0;
	if (pthread_create(&thread, NULL, syncfs_main, (void *)(intptr_t)fd) != 0)
		return !syncfs_main((void *)(intptr_t)fd);
	while (continues(job)) {
		void *failure;
		if (pthread_tryjoin_np(thread, &failure) == 0)
			return !failure;
		worker_rest(SYNCFS_POLL_NS);
	}
	pthread_detach(thread);
	return false;
}

/*
 * Syncs the whole file system. Returns false if the files must be synced one by one instead,
 * because an error of syncfs() may concern another program's file.
 */
static bool sync_file_system(struct job *job, struct sync_group *group)
{
	if (!syncfs_unless_canceled(job))
		return false;
	check_writeback(job); /* before Linux 5.8, syncfs() reports no errors */
	add_path(job, group, QUEUE_FOLDER, true); /* reports a failed journal */
	return true;
}

void batch_sync_files(struct job *job)
{
	const struct queue_batch *batch = (const struct queue_batch *)job;
	/* Nothing waits for a large gradual sync, so it leaves the disk to the commit log. */
	bool is_background = batch->is_gradual && batch->n > QUEUES_FEW;
	struct sync_group group = { .dir_fd = job->store->dir_fd,
				    .limit = is_background ? 1 : SYNC_GROUP_MAX };
	if (batch->n <= QUEUES_MANY || !io_keeps_promises(job->store->dir_fd) ||
	    !sync_file_system(job, &group)) {
		for (uint32_t i = 0; i < batch->n; i++) /* not paced: each waits for the disk */
			for_each_file(job, &batch->queues[i], &group);
		add_folders(job, &group);
	}
	finish_group(job, &group);
}
