/* What a replication plugin is given, and in which order. */
#include "log_fixture.h"

#include "log/replica_port.h"

/* A plugin that does what the test says. */
struct mosaic_replication {
	const struct mosaic_replication_port *port;
	struct mosaic_replication_role role;
	char master[64];
	int n_opens, n_changes;
	uint64_t appended;
	int32_t open_status;
};

static void take_role(struct mosaic_replication *repl, const struct mosaic_replication_role *role)
{
	repl->role = *role;
	snprintf(repl->master, sizeof(repl->master), "%s", role->master ? role->master : "");
}

static int32_t plugin_open(struct mosaic_replication *repl,
			   const struct mosaic_replication_port *port,
			   const struct mosaic_replication_role *role, struct mosaic_error *error)
{
	repl->port = port;
	repl->n_opens++;
	take_role(repl, role);
	return repl->open_status ? err_set(error, repl->open_status, "no port") : 0;
}

static void plugin_appended(struct mosaic_replication *repl, uint64_t end)
{
	assert_int_equal(repl->n_opens, 1);
	repl->appended = end;
}

static int32_t plugin_role_changed(struct mosaic_replication *repl,
				   const struct mosaic_replication_role *role)
{
	repl->n_changes++;
	take_role(repl, role);
	return 0;
}

static int32_t plugin_close(struct mosaic_replication *repl, struct mosaic_req *req)
{
	repl->port = NULL;
	req->status = 0;
	req->done(req);
	return MOSAIC_PENDING;
}

static const struct mosaic_replication_ops plugin = { .struct_size = sizeof(plugin),
						      .open = plugin_open,
						      .appended = plugin_appended,
						      .role_changed = plugin_role_changed,
						      .close = plugin_close };

struct world {
	struct fixture f;
	struct mosaic_replication repl;
	struct replica replica;
	struct mosaic_req req;
	bool is_done;
	uint64_t cut_to;
};

static void done(struct mosaic_req *req)
{
	((struct world *)req->data)->is_done = true;
}

static void cut(void *ctx, uint64_t upto, uint64_t own, const char *why)
{
	assert_int_equal(own, 18);
	struct world *w = ctx;
	assert_string_equal(why, "parted");
	w->cut_to = upto;
}

static int start(struct world *w, enum mosaic_role role)
{
	static const struct mosaic_transport_ops no_net;
	w->f.repl_ops = &plugin;
	w->f.repl = &w->repl;
	w->f.is_copy = role == MOSAIC_ROLE_SLAVE;
	assert_int_equal(fixture_open(&w->f), 0);
	struct replica_config config = { .log = w->f.log, .transport_ops = &no_net, .group = "a",
					 .replica = 7, .ctx = w, .cut = cut };
	w->repl = (struct mosaic_replication){ .open_status = w->repl.open_status };
	w->is_done = false;
	w->req = (struct mosaic_req){ .done = done, .data = w };
	replica_init(&w->replica, &config);
	replica_load(&w->replica, &w->req);
	fake_host_run(&w->f.h);
	if (w->req.status != 0)
		return w->req.status;
	w->is_done = false;
	replica_open(&w->replica, role, &w->req);
	fake_host_run(&w->f.h);
	assert_true(w->is_done);
	return w->req.status;
}

static void stop(struct world *w)
{
	w->is_done = false;
	replica_close(&w->replica, &w->req);
	fake_host_run(&w->f.h);
	assert_true(w->is_done);
	fixture_stop(&w->f, CLEAN);
	replica_fini(&w->replica);
}

static struct mosaic_replication_log look(struct world *w)
{
	struct mosaic_replication_log log = { .struct_size = sizeof(log) };
	w->repl.port->log(w->repl.port->ctx, &log);
	return log;
}

static void a_master_has_an_epoch_before_its_plugin_runs(void **state)
{
	(void)state;
	struct world *w = calloc(1, sizeof(*w));
	fixture_init(&w->f);
	assert_int_equal(fixture_open(&w->f), 0); /* a log from before there were replicas */
	assert_int_equal(fixture_send(&w->f, "A", 0, "old", NULL), 0);
	fixture_stop(&w->f, CLEAN);
	assert_int_equal(start(w, MOSAIC_ROLE_MASTER), 0);
	struct mosaic_replication_log log = look(w);
	assert_int_equal(log.n_epochs, 1);
	assert_int_equal(log.epochs[0].start, 0); /* or nobody could copy the old messages */
	assert_int_equal(w->repl.role.epoch, log.epochs[0].number);
	assert_int_equal(fixture_send(&w->f, "A", 0, "new", NULL), 0);
	assert_int_equal(w->repl.appended, log_end(w->f.log));
	uint32_t first = log.epochs[0].number;
	stop(w);
	assert_int_equal(start(w, MOSAIC_ROLE_MASTER), 0);
	log = look(w);
	assert_int_equal(log.n_epochs, 2);
	assert_int_equal(log.epochs[0].number, first);
	assert_true(log.epochs[1].number > first);
	assert_int_equal(log.epochs[1].start, log.end);
	stop(w);
	fixture_fini(&w->f);
	free(w);
}

static void a_slave_copies(void **state)
{
	(void)state;
	struct world *w = calloc(1, sizeof(*w));
	fixture_init(&w->f);
	assert_int_equal(start(w, MOSAIC_ROLE_SLAVE), 0);
	const struct mosaic_replication_port *port = w->repl.port;
	assert_int_equal(look(w).n_epochs, 0);
	assert_string_equal(w->repl.master, "");
	struct mosaic_epoch epoch = { .number = 3001, .start = 0 };
	w->is_done = false;
	assert_int_equal(port->add_epoch(port->ctx, &epoch, &w->req), MOSAIC_PENDING);
	assert_int_equal(port->add_epoch(port->ctx, &epoch, &w->req), MOSAIC_E_INVAL);
	replica_follow(&w->replica, "m:10912");
	replica_follow(&w->replica, "m:10912");
	assert_int_equal(w->repl.n_changes, 0); /* not before the epoch is written */
	fake_host_run(&w->f.h);
	assert_true(w->is_done);
	assert_int_equal(w->repl.n_changes, 1);
	assert_string_equal(w->repl.master, "m:10912");
	assert_int_equal(w->repl.role.epoch, 0); /* the file says who is master */
	uint8_t filler[4096] = { 0 };
	put_be32(filler, 4096);
	put_be32(filler + 4, RECORD_MAGIC_BLANK);
	assert_int_equal(port->append(port->ctx, 0, filler, 4096), 4096);
	epoch = (struct mosaic_epoch){ .number = 4001, .start = 4000 };
	assert_int_equal(port->add_epoch(port->ctx, &epoch, &w->req), MOSAIC_E_INVAL);
	port->cut_to(port->ctx, 17, 18, "parted");
	assert_int_equal(w->cut_to, 0); /* not inside the call */
	fake_host_run(&w->f.h);
	assert_int_equal(w->cut_to, 17);
	stop(w);
	fixture_fini(&w->f);
	free(w);
}

static void a_plugin_may_ask_for_room_after_the_role_change(void **state)
{
	(void)state;
	struct world *w = calloc(1, sizeof(*w));
	fixture_init(&w->f);
	assert_int_equal(start(w, MOSAIC_ROLE_SLAVE), 0);
	const struct mosaic_replication_port *port = w->repl.port;
	uint8_t filler[4096] = { 0 };
	put_be32(filler, 4096);
	put_be32(filler + 4, RECORD_MAGIC_BLANK);
	w->f.disk.fail_log_reserve = MOSAIC_E_NOSPACE;
	assert_int_equal(port->append(port->ctx, 0, filler, 4096), MOSAIC_E_NOSPACE);
	w->f.disk.fail_log_reserve = 0;
	struct mosaic_epoch epoch = { .number = 3001, .start = 0 };
	assert_int_equal(port->add_epoch(port->ctx, &epoch, &w->req), MOSAIC_PENDING);
	replica_follow(&w->replica, "m:10912");
	assert_int_equal(port->append(port->ctx, 0, filler, 4096), 0);
	fake_host_run(&w->f.h);
	w->is_done = false;
	port->room(port->ctx, &w->req);
	fake_host_run(&w->f.h);
	assert_true(w->is_done);
	assert_int_equal(port->append(port->ctx, 0, filler, 4096), 4096);
	stop(w);
	fixture_fini(&w->f);
	free(w);
}

/* Whatever the flush policy does, and also without one. */
static void what_a_slave_has_synced_its_log_says_is_durable(void **state)
{
	(void)state;
	struct world *w = calloc(1, sizeof(*w));
	fixture_init(&w->f);
	assert_int_equal(start(w, MOSAIC_ROLE_SLAVE), 0);
	const struct mosaic_replication_port *port = w->repl.port;
	uint8_t filler[4096] = { 0 };
	put_be32(filler, 4096);
	put_be32(filler + 4, RECORD_MAGIC_BLANK);
	assert_int_equal(port->append(port->ctx, 0, filler, 4096), 4096);
	for (int i = 0; i < 2; i++) {
		struct mosaic_sync sync = { .req = { .done = done, .data = w }, .upto = 4096 };
		w->f.disk.fail_sync = i == 0 ? MOSAIC_E_FATAL : 0;
		w->is_done = false;
		assert_int_equal(port->sync(port->ctx, &sync), MOSAIC_PENDING);
		assert_int_equal(look(w).durable, 0);
		fake_host_run(&w->f.h);
		assert_true(w->is_done);
		assert_int_equal(sync.req.status, w->f.disk.fail_sync);
		assert_int_equal(look(w).durable, i == 0 ? 0 : 4096);
	}
	struct mosaic_sync sync = { .upto = 4096 };
	assert_int_equal(port->sync(port->ctx, &sync), 0);
	stop(w);
	fixture_fini(&w->f);
	free(w);
}

struct reader {
	struct mosaic_read read;
	bool is_done;
};

static void read_done(struct mosaic_req *req)
{
	((struct reader *)req->data)->is_done = true;
}

/* What another replica would get; the length, or an error. */
static int32_t lends(struct world *w, uint64_t offset)
{
	const struct mosaic_replication_port *port = w->repl.port;
	struct reader r = { .read.req = { .done = read_done, .data = &r } };
	int32_t rc = port->read(port->ctx, offset, 4096, &r.read);
	assert_int_equal(rc == MOSAIC_PENDING, w->f.disk.pends);
	fake_host_run(&w->f.h);
	assert_int_equal(r.is_done, w->f.disk.pends);
	if (w->f.disk.pends)
		rc = r.read.req.status;
	assert_int_equal(r.read.offset, offset);
	if (rc == 0)
		port->unpin(port->ctx, &r.read);
	assert_int_equal(w->f.disk.n_pins, 0);
	return rc == 0 ? (int32_t)r.read.len : rc;
}

static void damage_is_not_lent(void **state)
{
	(void)state;
	struct world *w = calloc(1, sizeof(*w));
	fixture_init(&w->f);
	assert_int_equal(fixture_open(&w->f), 0);
	for (int i = 0; i < 3; i++)
		assert_int_equal(fixture_send(&w->f, "A", 0, "a message", NULL), 0);
	fixture_stop(&w->f, CLEAN);
	assert_int_equal(start(w, MOSAIC_ROLE_MASTER), 0);
	uint8_t *log = disk_stream(&w->f.disk, MOSAIC_COMMIT_LOG, NULL, 0)->bytes;
	int32_t len = (int32_t)get_be32(log);
	static const uint32_t places[] = { RECORD_AT_MAGIC, RECORD_AT_PHYS_OFFSET + 7,
					   RECORD_FIXED_BYTES - 3 /* the body */ };
	for (uint32_t i = 0; i < 6; i++) {
		uint8_t *hit = log + len + places[i % 3];
		w->f.disk.pends = i >= 3;
		assert_int_equal(lends(w, 0), 3 * len);
		*hit ^= 4;
		assert_int_equal(lends(w, 0), len);
		assert_int_equal(lends(w, (uint64_t)len), MOSAIC_E_CORRUPT);
		*hit ^= 4;
		assert_int_equal(lends(w, (uint64_t)len), 2 * len);
	}
	/* Within a record: the rest of it, and what follows. */
	log[2 * len + RECORD_FIXED_BYTES - 3] ^= 4;
	assert_int_equal(lends(w, 10), 2 * len - 10);
	w->f.disk.pends = false;
	stop(w);
	fixture_fini(&w->f);
	free(w);
}

static void a_slave_without_epochs_takes_none_for_what_it_has(void **state)
{
	(void)state;
	struct world *w = calloc(1, sizeof(*w));
	fixture_init(&w->f);
	assert_int_equal(fixture_open(&w->f), 0);
	assert_int_equal(fixture_send(&w->f, "A", 0, "whose?", NULL), 0);
	fixture_stop(&w->f, CLEAN);
	assert_int_equal(start(w, MOSAIC_ROLE_SLAVE), 0);
	struct mosaic_epoch epoch = { .number = 3001, .start = look(w).end };
	assert_int_equal(w->repl.port->add_epoch(w->repl.port->ctx, &epoch, &w->req),
			 MOSAIC_E_INVAL);
	stop(w);
	fixture_fini(&w->f);
	free(w);
}

static void what_cannot_start_says_why(void **state)
{
	(void)state;
	struct world *w = calloc(1, sizeof(*w));
	fixture_init(&w->f);
	w->repl.open_status = MOSAIC_E_IO;
	assert_int_equal(start(w, MOSAIC_ROLE_MASTER), MOSAIC_E_IO);
	assert_string_equal(w->replica.err.text, "no port");
	stop(w);
	disk_doc_put(&w->f.disk, EPOCH_DOC, "x", 1);
	disk_doc_put(&w->f.disk, EPOCH_DOC ".bak", "x", 1);
	assert_int_equal(start(w, MOSAIC_ROLE_MASTER), MOSAIC_E_CORRUPT);
	assert_non_null(strstr(w->replica.err.text, EPOCH_DOC));
	assert_int_equal(w->repl.n_opens, 0);
	stop(w);
	fixture_fini(&w->f);
	free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_master_has_an_epoch_before_its_plugin_runs),
		cmocka_unit_test(a_slave_copies),
		cmocka_unit_test(a_plugin_may_ask_for_room_after_the_role_change),
		cmocka_unit_test(what_a_slave_has_synced_its_log_says_is_durable),
		cmocka_unit_test(damage_is_not_lent),
		cmocka_unit_test(a_slave_without_epochs_takes_none_for_what_it_has),
		cmocka_unit_test(what_cannot_start_says_why),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
