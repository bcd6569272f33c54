/* mosaic check FILE: everything that is wrong with a configuration, or what it is and promises. */
#include "common/command.h"
#include "server/defaults.h"
#include "node/options.h"
#include "server/trial.h"
#include "server/trial_store.h"
#include "common/output.h"
#include <getopt.h>
#include <stdio.h>
#include <string.h>

static const char usage[] =
	"usage: mosaic check [FILE] [options]\n"
	"Validates the configuration FILE, loads its plugins, and prints which failures an\n"
	"acknowledged message survives. Without FILE, checks the defaults of `mosaic run`.\n"
	"No server is started.\n"
	"  --plugins DIR   search DIR for plugins instead of the default paths (may be repeated)\n"
	"Exit status: 0 valid; 1 invalid (all problems are printed); 2 invalid command line.\n";

/* Takes --plugins and --help; a negative result means go on, else the exit status. */
static int parse(int argc, char **argv, struct plugins *plugins)
{
	static const struct option options[] = {
		{ "plugins", required_argument, NULL, 'p' },
		{ "help", no_argument, NULL, 'h' },
		{ NULL, 0, NULL, 0 },
	};
	struct mosaic_error err = ERR_INIT;
	int c;
	while ((c = getopt_long(argc, argv, "p:h", options, NULL)) != -1) {
		if (c == 'h') {
			fputs(usage, stdout);
			return 0;
		}
		if (c != 'p')
			return usage_error(argv[0], NULL);
		if (plugins_add_folder(plugins, optarg, &err) != 0)
			return usage_error(argv[0], "--plugins %s", err.text);
	}
	if (argc - optind > 1)
		return usage_error(argv[0], "expected one FILE, but got the extra argument \"%s\"",
				   argv[optind + 1]);
	return -1;
}

/* The log pads the rest of a segment: a message that is longer than one never fits. */
static void warn_of_size(const struct config_broker *b)
{
	const struct broker_parts *parts = b->parts;
	uint64_t message = parts->broker.messages.max_message_bytes;
	uint64_t bytes = trial_segment_bytes(&b->store);
	if (bytes > 0 && message > bytes)
		printf("\n"
		       "warning: broker %s accepts messages of up to %llu bytes (maxMessage), but "
		       "its store rejects those above %llu (segment); lower maxMessage or raise "
		       "segment\n",
		       b->name,
		       (unsigned long long)message, (unsigned long long)bytes);
}

static int check(const char *file, struct plugins *plugins)
{
	struct problems problems = PROBLEMS_INIT;
	struct config *config = NULL;
	struct buf out = BUF_INIT, notes = BUF_INIT;
	int rc = tools_load(file, plugins, &config, &problems);
	if (rc == 0)
		trial_run(config, &problems, &notes);
	rc = problems.count == 0 ? 0 : 1;
	if (rc == 0) {
		config_print(config, &out);
		output_text(stdout, slice_str(config->file));
		fputs(" is valid.\n\n", stdout);
		output_lines(stdout, buf_cstr(&out));
		for (uint32_t i = 0; i < config->n_brokers; i++)
			warn_of_size(&config->brokers[i]);
		output_lines(stdout, buf_cstr(&notes));
	} else {
		output_lines(stderr, problems_text(&problems));
		fprintf(stderr, "%u problem%s\n", problems.count,
			problems.count == 1 ? "" : "s");
	}
	buf_free(&notes);
	buf_free(&out);
	config_free(&config);
	problems_free(&problems);
	return rc == 0 ? 0 : 1;
}

int cmd_check(int argc, char **argv)
{
	struct plugins *plugins = tools_plugins();
	int rc = parse(argc, argv, plugins);
	if (rc < 0)
		rc = check(argv[optind], plugins);
	plugins_destroy(&plugins);
	return rc;
}
