/* The archive library between a bucket in memory and brokers that are only a log and a port. */
#ifndef TESTS_ARCHIVE_RIG_H
#define TESTS_ARCHIVE_RIG_H

#include "archive.h"
#include "bucket.h"
#include "support/cases.h"
#include "support/fake_host.h"
#include "wire/message.h"

#define RIG_TOPICS 12
#define RIG_QUEUES 10000
#define RIG_BROKERS 3
#define INTERVAL_MS 1000

struct rig_topic {
	char name[16];
	uint64_t incarnation;
	int64_t retention_ms;
	bool is_deleted;
	int64_t next[RIG_QUEUES];
};

struct rig_broker {
	struct mosaic_archive_port port;
	struct rig *rig;
	struct buf log, state; /* the log from offset 0, also what is deleted */
	struct mosaic_archive_view view;
	struct rig_topic topics[RIG_TOPICS]; /* T0, T1, ... */
	uint32_t n_topics;
	char offsets[32]; /* a metadata file */
	struct mosaic_slice groups; /* another one, unless it is empty */
	struct mosaic_archive *archive;
	struct connection *connection;
};

struct rig {
	struct fake_host host;
	struct bucket bucket;
	struct mosaic_archive_options options;
	struct rig_broker brokers[RIG_BROKERS];
	size_t used_bytes, peak_bytes; /* from the host */
	uint64_t n_sent;
	size_t blank_bytes; /* at the start of each body; the rest cannot be compressed */
	char restore_point[64]; /* for a rollback */
	const char *slow_name;  /* a command's first download of such an object takes slow_ms */
	uint64_t slow_ms;
	/* Of the last command. */
	struct mosaic_archive_command command;
	struct buf report, command_state;
};

/* The first broker is a master with the topic T0. The teardown checks that nothing has leaked. */
int rig_setup(void **state);
int rig_teardown(void **state);
#define RIG_TEST(name) cmocka_unit_test_setup_teardown(name, rig_setup, rig_teardown)

void rig_wait(struct rig *r, uint64_t ms);
void rig_open(struct rig_broker *b);
void rig_close(struct rig_broker *b);
void rig_reopen(struct rig_broker *b);
/* Gives `to` the log and the topics of `from`, but not its state. */
void rig_copy(struct rig_broker *to, const struct rig_broker *from);
/* Appends a message with the key "k<offset>", and returns its log offset. */
uint64_t rig_send(struct rig_broker *b, uint32_t topic, int32_t queue, size_t body_bytes);
/* Sends one message to each of n queues, and waits until they are archived; `n_batches` times. */
void rig_fill(struct rig_broker *b, uint32_t topic, int32_t n_queues, uint32_t n_batches);
/* Waits until the whole log is archived. */
void rig_settle(struct rig_broker *b);
struct mosaic_archive_status rig_status(struct rig_broker *b);
struct mosaic_archive_request rig_request(struct rig_broker *b, uint32_t topic, int32_t queue);
/* Runs a request to its end, and returns its status. */
int32_t rig_call(struct rig_broker *b, struct mosaic_archive_request *request,
		 int32_t (*op)(struct mosaic_archive *, struct mosaic_archive_request *));
int64_t rig_first(struct rig_broker *b, uint32_t topic, int32_t queue);
/* Reads from *offset until a read fails, and returns that status. Each record must equal the log's.
 * Advances *offset and adds the number of records to *n. */
int32_t rig_read(struct rig_broker *b, uint32_t topic, int32_t queue, int64_t *offset, int64_t *n);
/* Asserts that a read from offset 0 returns exactly the offsets from `first` to the queue's end. */
void rig_assert_queue(struct rig_broker *b, uint32_t topic, int32_t queue, int64_t first);
/* Runs a command. Its files, queue ends and problems are lines in r->report. */
int32_t rig_command(struct rig *r, uint32_t action);

#endif
