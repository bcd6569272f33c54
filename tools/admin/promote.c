/*
 * mosaic promote: a slave takes its master's place.
 *
 * As long as the master answers it hands over, and nothing is lost: clients are sent elsewhere, the
 * slave gets level, the master takes no more messages and opens anew as a slave when the other one
 * has the last of them, and that one opens as the master. What fails before that is undone.
 *
 * --force is for a master that is lost, and what only it had with it. The slave looks for itself
 * whether that master is gone (cluster/succession.h).
 */
#include "admin/admin.h"
#include "common/command.h"
#include "common/output.h"
#include "common/progress.h"
#include <getopt.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>

#define PATIENCE_NS UINT64_C(30000000000) /* for each step */
#define READ_ONLY "4"

static const char usage[] =
	"usage: mosaic promote BROKER [options]\n"
	"Promotes the most up-to-date slave of BROKER to master; the old master becomes a slave.\n"
	"Sends are rejected briefly and producers retry them. No message is lost.\n"
	"  --force               promote even if no master responds, or if the slave has found\n"
	"                        damaged messages in its store. Messages not yet replicated are\n"
	"                        lost (with repl-sync, acknowledged messages are kept)\n"
	"  --dry-run             only print the chosen slave, its log offset and what may be lost\n"
	"  --namesrv HOST:PORT   NameServer (default: 127.0.0.1:9876); separate several with ;\n"
	"Both brokers keep their new roles across restarts, until their configured ids change.\n"
	"Exit status: 0 promoted; 1 not promoted; 2 invalid command line.\n";

struct promote {
	struct admin admin;
	const struct admin_broker *master, *slave; /* NULL: none answers */
	int64_t term, end; /* of that slave's log */
	int64_t n_slaves;  /* that answer */
	int64_t free_id;
	bool is_forced;
};

/* ---- what brokers say ---- */

/* A figure of its runtime information; -1: it does not answer, or has none of this name. */
static int64_t figure(struct admin *a, const struct admin_broker *b, const char *name)
{
	json_t *root = admin_ask_json(a, b->address, REQ_GET_BROKER_RUNTIME_INFO, NULL);
	int64_t number = json_get_i64(json_object_get(root, "table"), name, -1);
	json_decref(root);
	return number;
}

static int64_t log_end(struct admin *a, const struct admin_broker *b)
{
	return figure(a, b, "commitLogMaxOffset");
}

static bool is_slave(struct admin *a, const struct admin_broker *b, bool *known)
{
	char *role = admin_setting(a, b->address, slice_str("brokerRole"));
	bool yes = role && strcmp(role, "SLAVE") == 0;
	*known = role != NULL;
	free(role);
	return yes;
}

static bool has_patience(uint64_t since_ns)
{
	return progress_now_ns() - since_ns < PATIENCE_NS;
}

static void wait_a_little(void)
{
	nanosleep(&(struct timespec){ .tv_nsec = 50 * 1000 * 1000 }, NULL);
}

/* ---- what they are told ---- */

static int set(struct admin *a, const struct admin_broker *b, const char *name, const char *value)
{
	struct admin_answer answer = { .body = BUF_INIT };
	char line[100];
	snprintf(line, sizeof(line), "%s=%s", name, value);
	int rc = admin_ask(a, b->address, REQ_UPDATE_BROKER_CONFIG, NULL, slice_str(line), &answer);
	buf_free(&answer.body);
	if (rc == 0 && strstr(answer.remark, name))
		rc = err_set(&a->err, MOSAIC_E_UNSUPPORTED,
			     "%s has no \"replication\" section in its configuration file",
			     b->address);
	return rc;
}

/* It opens anew with this id: waits until it serves again. */
static int set_id(struct admin *a, const struct admin_broker *b, int64_t id)
{
	char text[24];
	bool is_known = false;
	int64_t opened_ms = figure(a, b, "bootTimestamp");
	snprintf(text, sizeof(text), "%" PRId64, id);
	int rc = set(a, b, "brokerId", text);
	for (uint64_t since_ns = progress_now_ns(); rc == 0 && has_patience(since_ns);) {
		bool is_anew = opened_ms >= 0 && figure(a, b, "bootTimestamp") > opened_ms;
		if (is_slave(a, b, &is_known) == (id != 0) && is_known)
			return 0;
		if (is_anew && is_known)
			return err_set(&a->err, MOSAIC_E_AGAIN,
				       "%s remains a slave because it can still reach a master. "
				       "Stop that master, or run mosaic promote from a host that "
				       "can reach it", b->address);
		wait_a_little();
	}
	return rc != 0 ? rc
		       : err_set(&a->err, MOSAIC_E_TIMEOUT,
				 "%s did not reopen with broker id %s; see its log for the cause",
				 b->address, text);
}

/* ---- who takes part ---- */

/* Apache's brokers would take another id without doing what it means. */
static int check_kind(struct admin *a, const struct admin_broker *b)
{
	char *level = admin_setting(a, b->address, slice_str("mosaicLogLevel"));
	bool is_ours = level != NULL;
	free(level);
	return is_ours ? 0
		       : err_set(&a->err, MOSAIC_E_UNSUPPORTED,
				 "%s is not a Mosaic broker; see docs/replication.md for migrating "
				 "from Apache RocketMQ", b->address);
}

/* A longer log of an older term has a tail that an earlier promotion gave up. */
static void consider(struct promote *p, const struct admin_broker *slave, int64_t end)
{
	int64_t term = figure(&p->admin, slave, "mosaicTerm");
	p->n_slaves++;
	if (p->slave && (term < p->term || (term == p->term && end <= p->end)))
		return;
	p->slave = slave;
	p->term = term;
	p->end = end;
}

static int choose(struct promote *p, const char *name)
{
	struct admin *a = &p->admin;
	p->free_id = 1;
	for (uint32_t i = 0; i < a->n_brokers; i++) { /* ids ascend */
		const struct admin_broker *b = &a->brokers[i];
		int64_t end = log_end(a, b);
		p->free_id += b->id == p->free_id;
		if (end < 0)
			admin_say(a, "%s (id %" PRId64 ") is registered but does not respond",
				  b->address, b->id);
		else if (b->id == 0)
			p->master = b;
		else
			consider(p, b, end);
	}
	if (!p->slave)
		return err_set(&a->err, MOSAIC_E_NOTFOUND, "no slave of %s responds", name);
	int rc = check_kind(a, p->slave);
	return rc == 0 && p->master ? check_kind(a, p->master) : rc;
}

/* A master skips what is damaged, and does not ask its slaves for it. */
static int check_damage(struct promote *p)
{
	struct admin *a = &p->admin;
	if (figure(a, p->slave, "mosaicMessagesDamaged") <= 0) {
		admin_say(a, "The master %s is reachable and can hand over, so nothing is lost",
			  p->master->address);
		return 0;
	}
	admin_say(a, "May be lost: messages that are damaged on this slave");
	if (p->is_forced || a->is_dry)
		return 0;
	return err_set(&a->err, MOSAIC_E_CORRUPT,
		       "%s has damaged messages; restart it with an empty store so that it "
		       "replicates everything again, or use --force", p->slave->address);
}

/* What the operator must know before a master is given up. */
static int check_loss(struct promote *p, const char *name)
{
	struct admin *a = &p->admin;
	int64_t lag = figure(a, p->slave, "mosaicReplicaLagBytes");
	int64_t wanted = figure(a, p->slave, "mosaicReplicasWanted");
	if (lag > 0)
		admin_say(a, "The slave is at least %" PRId64 " bytes behind its master", lag);
	if (wanted > 0)
		admin_say(a,
			  "May be lost: only messages that the master acknowledged while this "
			  "slave was disconnected or lagging (because of withoutSlaves, or because "
			  "other slaves confirmed them)");
	else
		admin_say(a,
			  "May be lost: all messages that the master stored after that offset, "
			  "even acknowledged ones");
	if (wanted >= p->n_slaves)
		admin_say(a,
			  "As master, it rejects messages until enough slaves are connected (acks: "
			  "%" PRId64 "), unless withoutSlaves is \"go-on\"", wanted);
	return p->is_forced || a->is_dry
		       ? 0
		       : err_set(&a->err, MOSAIC_E_CLOSED,
				 "no master of %s responds, and messages not yet replicated to %s "
				 "would be lost; start the master, or use --force",
				 name,
				 p->slave->address);
}

/* ---- the change ---- */

/* Topics and groups that were made a moment ago. A copy that is under way may not have them. */
static int await_tables(struct promote *p)
{
	struct admin *a = &p->admin;
	int64_t before = figure(a, p->slave, "mosaicTableCopies");
	for (uint64_t since_ns = progress_now_ns(); has_patience(since_ns);) {
		if (figure(a, p->slave, "mosaicTableCopies") >= before + 2)
			return 0;
		wait_a_little();
	}
	return err_set(&a->err, MOSAIC_E_TIMEOUT,
		       "%s did not catch up with its master in time; nothing was changed",
		       p->slave->address);
}

/* Two looks: a message may have been under way at the first one. */
static int await_rest(struct promote *p)
{
	struct admin *a = &p->admin;
	int n_level = 0;
	for (uint64_t since_ns = progress_now_ns(); has_patience(since_ns);) {
		int64_t end = log_end(a, p->master);
		n_level = end >= 0 && log_end(a, p->slave) == end ? n_level + 1 : 0;
		if (n_level == 2)
			return 0;
		wait_a_little();
	}
	return err_set(&a->err, MOSAIC_E_TIMEOUT,
		       "%s did not catch up with its master in time; nothing was changed",
		       p->slave->address);
}

/* What the master took until it stopped. It waits for its slave, but not for ever. */
static int check_rest(struct promote *p)
{
	struct admin *a = &p->admin;
	int64_t end = log_end(a, p->master);
	if (end >= 0 && log_end(a, p->slave) >= end)
		return 0;
	int rc = set_id(a, p->master, 0);
	return rc != 0 ? rc
		       : err_set(&a->err, MOSAIC_E_TIMEOUT,
				 "%s did not receive the last messages from %s, which remains the "
				 "master",
				 p->slave->address,
				 p->master->address);
}

/* What the master refuses until it is a slave is what its file allows it afterwards. */
static int hand_over(struct promote *p)
{
	struct admin *a = &p->admin;
	if (await_tables(p) != 0)
		return a->err.code;
	char *permission = admin_setting(a, p->master->address, slice_str("brokerPermission"));
	if (!permission)
		return a->err.code;
	signal(SIGINT, SIG_IGN); /* half done, the group would take no messages */
	signal(SIGTERM, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	int rc = set(a, p->master, "brokerPermission", READ_ONLY);
	if (rc == 0)
		rc = await_rest(p);
	if (rc == 0)
		rc = set_id(a, p->master, p->free_id);
	if (rc == 0)
		rc = check_rest(p);
	if (rc == 0)
		rc = set_id(a, p->slave, 0);
	struct mosaic_error err = a->err;
	int restored = set(a, p->master, "brokerPermission", permission);
	if (restored != 0)
		admin_say(a,
			  "When the broker responds again, restore its permission: mosaic admin "
			  "set %s brokerPermission=%s",
			  p->master->address, permission);
	free(permission);
	if (rc != 0)
		a->err = err;
	return rc != 0 ? rc : restored;
}

/* So that no two masters take messages when the command has ended. */
static void await_old_master(struct promote *p)
{
	uint64_t since_ns = progress_now_ns();
	while (has_patience(since_ns) && figure(&p->admin, p->slave, "mosaicAwaitsOldMaster") > 0)
		wait_a_little();
}

static int promote(struct promote *p, char *name)
{
	struct admin *a = &p->admin;
	a->broker = name;
	int rc = admin_brokers(a);
	if (rc == 0)
		rc = choose(p, name);
	if (rc != 0)
		return rc;
	admin_say(a, "%s has the commit log up to offset %" PRId64, p->slave->address, p->end);
	rc = p->master ? check_damage(p) : check_loss(p, name);
	if (rc != 0 || a->is_dry)
		return rc;
	rc = p->master ? hand_over(p) : set_id(a, p->slave, 0);
	if (rc != 0)
		return rc;
	await_old_master(p);
	admin_say(a, "%s is the master of %s", p->slave->address, name);
	if (p->master)
		admin_say(a, "%s is its slave", p->master->address);
	else
		admin_say(a,
			  "If the old master is a Mosaic broker, it rejoins as a slave and saves "
			  "its unreplicated messages in the cut/ directory of its store");
	return 0;
}

int cmd_promote(int argc, char **argv)
{
	static const struct option options[] = { { "force", no_argument, NULL, 'f' },
						 { "dry-run", no_argument, NULL, 'd' },
						 { "namesrv", required_argument, NULL, 'n' },
						 { "help", no_argument, NULL, 'h' },
						 { NULL, 0, NULL, 0 } };
	struct promote p = { .admin = { .namesrv = NAMESRV_DEFAULT, .err = ERR_INIT } };
	int o;
	while ((o = getopt_long(argc, argv, "fn:h", options, NULL)) != -1) {
		if (o == 'h')
			return fputs(usage, stdout), 0;
		if (o == '?')
			return usage_error(argv[0], NULL);
		if (o == 'n' && !is_namesrv_list(optarg))
			return usage_error(argv[0], NAMESRV_FAULT ", not \"%s\"", optarg);
		if (o == 'n')
			p.admin.namesrv = optarg;
		p.is_forced |= o == 'f';
		p.admin.is_dry |= o == 'd';
	}
	if (argc - optind != 1)
		return usage_error(argv[0], "expected exactly one BROKER name");
	struct admin *a = &p.admin;
	int rc = connect_client(a->namesrv, NULL, NULL, &a->client, &a->err);
	if (rc == 0)
		rc = promote(&p, argv[optind]);
	mosaic_client_destroy(&a->client);
	free(a->brokers);
	if (rc != 0)
		output_error(argv[0], a->err.text);
	return rc == 0 ? 0 : 1;
}
