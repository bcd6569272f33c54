/*
 * mosaic admin COMMAND: looks at a cluster and changes it, through a NameServer. Works with
 * Apache's as well.
 */
#include "admin/admin.h"
#include "base/mem.h"
#include "common/command.h"
#include "common/moment.h"
#include "common/output.h"
#include "base/nearest.h"
#include <getopt.h>
#include <stdarg.h>
#include <stdlib.h>

static const char usage[] =
	"usage: mosaic admin COMMAND [options]\n"
	"Inspects and administers a running cluster.\n"
	"  cluster                     list the brokers and their message rates\n"
	"  broker NAME|HOST:PORT       show a broker's runtime statistics\n"
	"  set NAME|HOST:PORT KEY=VALUE  change a setting on all replicas, or on one broker\n"
	"  topics                      list user topics; --all includes system topics\n"
	"  topic NAME                  show a topic's queues and their offsets\n"
	"  create-topic NAME           create or update a topic: --queues N (default: 8),\n"
	"                              --perm r|w|rw. To reduce the number of queues, run it\n"
	"                              again once the surplus queues have been consumed\n"
	"  delete-topic NAME           delete a topic and all its messages\n"
	"  groups                      list consumer groups with their members and lag\n"
	"  group NAME                  show a group's members and its offset in each queue\n"
	"  delete-group NAME           delete a group, its offsets and its retry messages\n"
	"  reset-offsets GROUP TOPIC   set a group's offsets: --to first|last|TIME. Prints the\n"
	"                              new offsets first; --dry-run only prints them\n"
	"  message ID                  show a message by its broker-assigned ID (offset_id)\n"
	"  find TOPIC                  find messages by key or producer-assigned ID: --key KEY\n"
	"  trace KEY                   show the message trace for a key or message ID;\n"
	"                              --trace-topic NAME (default: RMQ_SYS_TRACE_TOPIC)\n"
	"  dlq GROUP                   list a group's dead letters; --key KEY filters them,\n"
	"                              --export prints them as JSON lines, --resend group|topic\n"
	"                              resends each once, to this group only or to its topic\n"
	"  resume ID                   resume checks of an abandoned transaction (by offset_id)\n"
	"  coordinator status          show the state of each NameServer's coordinator plugin\n"
	"  coordinator form            make the listed NameServers the coordinator's voters;\n"
	"                              --all confirms fewer than 3, or fewer than before\n"
	"  coordinator groups          list the replicas of each group with automatic failover\n"
	"  coordinator remove-replica NAME ID  remove a stopped replica from a group's record\n"
	"  coordinator delete-record NAME  delete a group's record once failover is turned off\n"
	"Lag is computed from committed offsets; consumers usually commit every 5 s.\n"
	"Options for all commands:\n"
	"  --namesrv HOST:PORT   NameServer (default: 127.0.0.1:9876); separate several with ;\n"
	"  --broker NAME|HOST:PORT  restrict the command to this broker\n"
	"  --json                print JSON\n"
	"Exit status: 0 success; 1 request refused, object not found, or a broker did not respond\n"
	"(it is named, and results from the other brokers are shown); 2 invalid command line.\n";

struct admin_command {
	const char *name;
	int (*run)(struct admin *a, char **args);
	int n_args; /* -1: depends on the first argument */
	bool acts_at_once; /* it changes something, and has no dry run */
};

static const struct admin_command commands[] = {
	{ "cluster", admin_cluster, 0, false },
	{ "broker", admin_broker, 1, false },
	{ "set", admin_set, 2, true },
	{ "topics", admin_topics, 0, false },
	{ "topic", admin_topic, 1, false },
	{ "create-topic", admin_create_topic, 1, true },
	{ "delete-topic", admin_delete_topic, 1, true },
	{ "groups", admin_groups, 0, false },
	{ "group", admin_group, 1, false },
	{ "delete-group", admin_delete_group, 1, true },
	{ "reset-offsets", admin_reset_offsets, 2, false },
	{ "message", admin_message, 1, false },
	{ "find", admin_find, 1, false },
	{ "resume", admin_resume, 1, true },
	{ "trace", admin_trace, 1, false },
	{ "dlq", admin_dlq, 1, false },
	{ "coordinator", admin_coordinator, -1, true },
};

void admin_show(struct admin *a, struct table *t)
{
	if (a->as_json)
		a->shown = table_json(t);
	else
		table_print(t, stdout);
	table_free(t);
}

void admin_say(struct admin *a, const char *format, ...)
{
	char text[1024];
	va_list args;
	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	if (!a->as_json) {
		output_text(stdout, slice_str(text));
		putchar('\n');
		return;
	}
	buf_append_str(&a->said, a->said.len > 0 ? "; " : "");
	buf_append_str(&a->said, text);
}

/* One value, however many brokers were asked: what was shown, what was done, or both. */
static void print_json(struct admin *a)
{
	json_t *all = a->shown;
	if (a->said.len > 0) {
		all = json_object();
		output_member(all, "done", buf_slice(&a->said));
		if (a->shown)
			json_object_set_new(all, "rows", a->shown);
	}
	if (all)
		output_json(all, a->shown ? JSON_INDENT(2) : 0);
	json_decref(all);
}

static const struct admin_command *find(const char *title, const char *name)
{
	struct nearest near;
	char hint[96];
	nearest_init(&near, name);
	for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
		if (strcmp(commands[i].name, name) == 0)
			return &commands[i];
		nearest_try(&near, commands[i].name);
	}
	(void)usage_error(title, "unknown command \"%s\"%s", name,
			  nearest_hint(&near, hint, sizeof(hint)));
	return NULL;
}

static const struct option options[] = {
	{ "namesrv", required_argument, NULL, 'n' }, { "broker", required_argument, NULL, 'b' },
	{ "queues", required_argument, NULL, 'q' },  { "perm", required_argument, NULL, 'p' },
	{ "to", required_argument, NULL, 't' },	     { "key", required_argument, NULL, 'k' },
	{ "all", no_argument, NULL, 'a' },	     { "json", no_argument, NULL, 'j' },
	{ "dry-run", no_argument, NULL, 'd' },	     { "help", no_argument, NULL, 'h' },
	{ "export", no_argument, NULL, 'e' },	     { "resend", required_argument, NULL, 'r' },
	{ "trace-topic", required_argument, NULL, 'T' },
	{ NULL, 0, NULL, 0 }
};

/* NULL when it is fine, else what it must be. */
static const char *take_option(struct admin *a, int option, const char *value)
{
	switch (option) {
	case 'n':
		a->namesrv = value;
		return is_namesrv_list(value) ? NULL : NAMESRV_FAULT;
	case 'b': a->broker = value; return NULL;
	case 't':
		a->to = value;
		return moment_parse("--to", value, &a->to_ms, &a->err) == 0 ? NULL : a->err.text;
	case 'k': a->key = value; return NULL;
	case 'a': a->all = true; return NULL;
	case 'd': a->is_dry = true; return NULL;
	case 'j': a->as_json = true; return NULL;
	case 'e': a->exports = true; return NULL;
	case 'T': a->trace_topic = value; return NULL;
	case 'r':
		a->resend = value;
		return strcmp(value, "group") == 0 || strcmp(value, "topic") == 0
			       ? NULL
			       : "--resend must be group or topic";
	case 'q':
		return parse_count(value, &a->queues) ? NULL : "--queues must be 1 or more";
	default:
		a->perm = value;
		return strcmp(value, "r") == 0 || strcmp(value, "w") == 0 ||
				       strcmp(value, "rw") == 0
			       ? NULL
			       : "--perm must be r, w or rw";
	}
}

/* A negative result means go on, else it is the exit status. */
static int parse(int argc, char **argv, struct admin *a, const struct admin_command **command)
{
	int o;
	while ((o = getopt_long(argc, argv, "n:b:q:p:t:k:ajdh", options, NULL)) != -1) {
		if (o == 'h')
			return fputs(usage, stdout), 0;
		if (o == '?')
			return usage_error(argv[0], NULL);
		const char *problem = take_option(a, o, optarg);
		if (problem)
			return usage_error(argv[0], "%s, not \"%s\"", problem, optarg);
	}
	if (a->exports && a->resend)
		return usage_error(argv[0],
				   "--export and --resend cannot be combined; run them separately");
	if (optind == argc)
		return usage_error(argv[0], "missing COMMAND");
	*command = find(argv[0], argv[optind]);
	if (!*command)
		return EXIT_USAGE;
	if ((*command)->run == admin_coordinator &&
	    !admin_is_coordinator_command(argv + optind + 1, argc - optind - 1))
		return usage_error(argv[0], "coordinator requires one of: status, form, groups, "
					    "remove-replica NAME ID, delete-record NAME");
	if ((*command)->n_args >= 0 && argc - optind - 1 != (*command)->n_args)
		return usage_error(argv[0],
				   "%s requires %d argument(s), but got %d", (*command)->name,
				   (*command)->n_args, argc - optind - 1);
	if (a->is_dry && (*command)->acts_at_once)
		return usage_error(argv[0], "%s does not support --dry-run; nothing was changed",
				   (*command)->name);
	return -1;
}

int cmd_admin(int argc, char **argv)
{
	struct admin a = { .namesrv = NAMESRV_DEFAULT, .err = ERR_INIT, .said = BUF_INIT };
	const struct admin_command *command = NULL;
	int rc = parse(argc, argv, &a, &command);
	if (rc >= 0)
		return rc;
	rc = connect_client(a.namesrv, NULL, NULL, &a.client, &a.err);
	if (rc == 0)
		rc = command->run(&a, argv + optind + 1);
	mosaic_client_destroy(&a.client);
	free(a.brokers);
	if (a.as_json)
		print_json(&a);
	buf_free(&a.said);
	if (rc != 0)
		output_error(argv[0], a.err.text);
	return rc == 0 && a.n_missing == 0 ? 0 : 1;
}
