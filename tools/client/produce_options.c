/* The command line of mosaic produce: what it says, what does not go together, what is refused. */
#include "base/compiler.h"
#include "common/command.h"
#include "common/output.h"
#include "client/produce.h"
#include <getopt.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SIZE_MAX_BYTES (15 << 20)
#define DAYS_40_S (40 * 86400)
#define TOPIC_MAX 127

static const char usage[] =
	"usage: mosaic produce TOPIC [MESSAGE...] [options]\n"
	"Sends each MESSAGE, or each line of standard input that is not blank, and waits for its\n"
	"acknowledgement. A topic that is not there is made. On a terminal a line shows how far\n"
	"it is. Into a pipe or a file goes JSON: a line for each message, and one for all.\n"
	"  --namesrv HOST:PORT   NameServer (127.0.0.1:9876); several: HOST:PORT;HOST:PORT\n"
	"What is sent:\n"
	"  --file FILE           each line of a file instead of standard input\n"
	"  --input text|json     what lines are: text, or messages as `consume --json` prints\n"
	"                        them, sent again with their tags, keys and properties\n"
	"  --size BYTES          messages of this size, without any to be given\n"
	"  --count N             each MESSAGE, or --size, so often (1)\n"
	"  --tag TAG             tag of every message\n"
	"  --key KEYS            keys of every message, separated by blanks\n"
	"  --property NAME=VALUE a property of every message; more than once for more\n"
	"  --sharding-key KEY    all to one queue, that of the key\n"
	"  --delay-level N       delivered later, by the broker's table: 1s 5s 10s 30s 1m ...\n"
	"  --delay SECONDS       delivered so much later, as a timer message\n"
	"How it is sent:\n"
	"  --rate N              messages a second at most\n"
	"  --in-flight N         so many unacknowledged at a time (1); more: in any order\n"
	"  --oneway              no acknowledgement: nobody knows what arrives\n"
	"  --keep-going          do not end with the first message that fails\n"
	"  --timeout SECONDS     for each message, all tries together (5)\n"
	"  --group NAME          of the producer (mosaic-produce)\n"
	"  --compress NAME       zlib, lz4 or zstd, for bodies of 4096 bytes or more\n"
	"  --compress-above N    for bodies of so many bytes or more\n"
	"What is printed:\n"
	"  --format text|json    whatever standard output is; --json is --format json\n"
	"  --quiet               only how many were sent\n"
	"Exit status: 0 all were acknowledged, 1 one was not (the rest was not sent, without\n"
	"--keep-going), 2 wrong command line, 130 Ctrl-C or SIGTERM came before all were sent.\n";

enum {
	OPT_SIZE = 256,
	OPT_PROPERTY,
	OPT_SHARDING_KEY,
	OPT_DELAY_LEVEL,
	OPT_DELAY,
	OPT_IN_FLIGHT,
	OPT_ONEWAY,
	OPT_KEEP_GOING,
	OPT_TIMEOUT,
	OPT_COMPRESS,
	OPT_COMPRESS_ABOVE,
	OPT_FORMAT,
	OPT_INPUT
};

static const struct option options[] = {
	{ "namesrv", required_argument, NULL, 'n' },
	{ "tag", required_argument, NULL, 't' },
	{ "key", required_argument, NULL, 'k' },
	{ "count", required_argument, NULL, 'c' },
	{ "file", required_argument, NULL, 'f' },
	{ "rate", required_argument, NULL, 'r' },
	{ "group", required_argument, NULL, 'g' },
	{ "json", no_argument, NULL, 'j' },
	{ "quiet", no_argument, NULL, 'q' },
	{ "help", no_argument, NULL, 'h' },
	{ "size", required_argument, NULL, OPT_SIZE },
	{ "property", required_argument, NULL, OPT_PROPERTY },
	{ "sharding-key", required_argument, NULL, OPT_SHARDING_KEY },
	{ "delay-level", required_argument, NULL, OPT_DELAY_LEVEL },
	{ "delay", required_argument, NULL, OPT_DELAY },
	{ "in-flight", required_argument, NULL, OPT_IN_FLIGHT },
	{ "oneway", no_argument, NULL, OPT_ONEWAY },
	{ "keep-going", no_argument, NULL, OPT_KEEP_GOING },
	{ "timeout", required_argument, NULL, OPT_TIMEOUT },
	{ "compress", required_argument, NULL, OPT_COMPRESS },
	{ "compress-above", required_argument, NULL, OPT_COMPRESS_ABOVE },
	{ "format", required_argument, NULL, OPT_FORMAT },
	{ "input", required_argument, NULL, OPT_INPUT },
	{ NULL, 0, NULL, 0 }
};

/* Of options with a number: what it may be, and what is said when it is not. */
static const char *take_number(struct produce *p, int option, const char *value)
{
	switch (option) {
	case 'c': return parse_count(value, &p->count) ? NULL : "--count must be 1 or more";
	case 'r': return parse_count(value, &p->rate) ? NULL : "--rate must be 1 or more";
	case OPT_SIZE:
		return parse_upto(value, SIZE_MAX_BYTES, &p->size) ? NULL
								   : "--size must be 1 to 15728640";
	case OPT_IN_FLIGHT:
		return parse_upto(value, PRODUCE_IN_FLIGHT_MAX, &p->in_flight)
			       ? NULL
			       : "--in-flight must be 1 to 4096";
	case OPT_TIMEOUT:
		return parse_upto(value, 3600, &p->timeout_s) ? NULL
							      : "--timeout must be 1 to 3600";
	case OPT_DELAY_LEVEL:
		return parse_upto(value, 18, &p->delay_level) ? NULL
							      : "--delay-level must be 1 to 18";
	case OPT_DELAY:
		return parse_upto(value, DAYS_40_S, &p->delay_s) ? NULL
								 : "--delay must be 1 to 3456000";
	default:
		return parse_upto(value, SIZE_MAX_BYTES, &p->compress_above)
			       ? NULL
			       : "--compress-above must be 1 to 15728640";
	}
}

static const char *take_property(struct produce *p, char *text)
{
	char *value = strchr(text, '=');
	if (!value || value == text || value[1] == '\0')
		return "--property must be NAME=VALUE, and neither may be empty";
	if (p->n_properties == PRODUCE_PROPERTIES_MAX)
		return "--property may be given 64 times";
	*value++ = '\0';
	p->given[p->n_properties++] = (struct mosaic_property){ .name = text, .value = value };
	return NULL;
}

static const char *take_compression(struct produce *p, const char *name)
{
	static const char *const names[] = { "zlib", "lz4", "zstd" }; /* mosaic_compression */

	for (uint32_t i = 0; i < ARRAY_LEN(names); i++) {
		if (strcmp(name, names[i]) != 0)
			continue;
		p->compression = i;
		if (p->compress_above == 0)
			p->compress_above = 4096;
		return NULL;
	}
	return "--compress must be zlib, lz4 or zstd";
}

/* NULL when it is fine, else what it must be. */
static const char *take_option(struct produce *p, int option, char *value)
{
	switch (option) {
	case 'n':
		p->namesrv = value;
		return is_namesrv_list(value) ? NULL : NAMESRV_FAULT;
	case 't': p->tag = value; return NULL;
	case 'k': p->keys = value; return NULL;
	case 'f': p->file = value; return NULL;
	case 'g': p->group = value; return NULL;
	case 'q': p->is_quiet = true; return NULL;
	case 'j': p->format = PRODUCE_JSON; return NULL;
	case OPT_ONEWAY: p->is_oneway = true; return NULL;
	case OPT_KEEP_GOING: p->goes_on = true; return NULL;
	case OPT_SHARDING_KEY: p->sharding_key = value; return NULL;
	case OPT_PROPERTY: return take_property(p, value);
	case OPT_COMPRESS: return take_compression(p, value);
	case OPT_INPUT:
		p->reads_json = strcmp(value, "json") == 0;
		return p->reads_json || strcmp(value, "text") == 0 ? NULL
								   : "--input must be text or json";
	case OPT_FORMAT:
		p->format = strcmp(value, "json") == 0 ? PRODUCE_JSON : PRODUCE_TEXT;
		return p->format == PRODUCE_JSON || strcmp(value, "text") == 0
			       ? NULL
			       : "--format must be text or json";
	default: return take_number(p, option, value);
	}
}

const char *produce_text_fault(const char *text)
{
	return !text			  ? NULL
	       : *text == '\0'			  ? "must not be empty"
	       : strpbrk(text, "\1\2") ? "must not have the characters 1 and 2: they "
						   "separate properties"
						 : NULL;
}

/* Names that clients write themselves, each with the option that sets it. */
static const char *reserved_for(const char *name)
{
	static const char *const names[][2] = {
		{ "TAGS", "--tag" }, { "KEYS", "--key" }, { "DELAY", "--delay-level" },
		{ "TIMER_DELIVER_MS", "--delay" }, { "PGROUP", "--group" },
		{ "UNIQ_KEY", "nothing" }, { "TRAN_MSG", "nothing" },
		{ "CORRELATION_ID", "nothing" }, { "REPLY_TO_CLIENT", "nothing" },
	};
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (strcmp(name, names[i][0]) == 0)
			return names[i][1];
	return NULL;
}

/* What every message would be refused for: err says which option, the rule and what to do. */
static int check_texts(struct produce *p)
{
	const struct mosaic_property given[] = { { "--tag", p->tag }, { "--key", p->keys },
						 { "--sharding-key", p->sharding_key } };
	static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789_-%|";
	size_t bytes = 0, len = strlen(p->topic);
	const char *fault;
	if (len == 0 || len > TOPIC_MAX || strspn(p->topic, letters) != len)
		return err_set(&p->err, MOSAIC_E_INVAL, "a TOPIC has 1 to 127 letters, digits, _, "
			       "-, %% or |, not \"%s\"", p->topic);
	for (size_t i = 0; i < ARRAY_LEN(given); i++) {
		if ((fault = produce_text_fault(given[i].value)))
			return err_set(&p->err, MOSAIC_E_INVAL, "%s %s", given[i].name, fault);
		bytes += given[i].value ? strlen(given[i].value) : 0;
	}
	for (uint32_t i = 0; i < p->n_properties; i++) {
		const struct mosaic_property *q = &p->properties[i];
		if ((fault = produce_text_fault(q->name)) ||
		    (fault = produce_text_fault(q->value)))
			return err_set(&p->err, MOSAIC_E_INVAL, "--property %s", fault);
		if ((fault = reserved_for(q->name)))
			return err_set(&p->err, MOSAIC_E_INVAL, "--property %s is set by the "
				       "client: %s is there for it", q->name, fault);
		bytes += strlen(q->name) + strlen(q->value) + 2;
	}
	if (bytes > PROPERTIES_MAX)
		return err_set(&p->err, MOSAIC_E_LIMIT, "--tag, --key and --property have %zu "
			       "bytes together, and %d are the most: put it into the message",
			       bytes, PROPERTIES_MAX);
	return 0;
}

/* What does not go together. NULL when it does. */
static const char *check(const struct produce *p, bool has_messages)
{
	if (has_messages && p->file)
		return "either MESSAGEs or --file, please";
	if (p->size > 0 && (has_messages || p->file))
		return "--size makes the messages: no MESSAGE and no --file, please";
	if (p->reads_json && (has_messages || p->size > 0))
		return "--input json reads standard input or --file: no MESSAGE, no --size, please";
	if (!has_messages && p->size == 0 && p->count > 1)
		return "--count needs a MESSAGE or --size: standard input is read once";
	if (p->delay_level > 0 && p->delay_s > 0)
		return "either --delay-level or --delay, please";
	return NULL;
}

int produce_parse(int argc, char **argv, struct produce *p)
{
	const char *problem;
	int o;
	while ((o = getopt_long(argc, argv, "n:t:k:c:f:r:g:jqh", options, NULL)) != -1) {
		if (o == 'h')
			return fputs(usage, stdout), 0;
		if (o == '?')
			return usage_error(argv[0], NULL);
		problem = take_option(p, o, optarg);
		if (problem)
			return usage_error(argv[0], "%s, not \"%s\"", problem, optarg);
	}
	if (optind >= argc)
		return usage_error(argv[0], "to which TOPIC?");
	p->topic = argv[optind];
	problem = check(p, optind + 1 < argc);
	if (problem)
		return usage_error(argv[0], "%s", problem);
	if (check_texts(p) != 0) {
		output_error(argv[0], p->err.text);
		return 1;
	}
	if (p->format == PRODUCE_AUTO)
		p->format = isatty(STDOUT_FILENO) ? PRODUCE_TEXT : PRODUCE_JSON;
	return -1;
}
