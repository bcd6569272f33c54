#include "report.h"
#include "versions.h"
#include <stdio.h>

static void xml(const char *text)
{
	for (; *text; text++) {
		if (*text == '&' || *text == '<' || *text == '"')
			printf("&#%d;", *text);
		else
			putchar((uint8_t)*text < ' ' ? ' ' : *text);
	}
}

void report_begin(struct kit_report *r, uint32_t n_rules)
{
	const struct mosaic_plugin *desc = &r->plugin->desc;
	if (r->form == REPORT_TAP) {
		printf("TAP version 13\n1..%u\n", n_rules);
	} else if (r->form == REPORT_JUNIT) {
		printf("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"");
		xml(desc->name);
		printf("\" tests=\"%u\">\n", n_rules);
	} else {
		printf("%s %s, %s %s plugin\n", desc->name, desc->version,
		       desc->kind == MOSAIC_AUTH || desc->kind == MOSAIC_ARCHIVE ? "an" : "a",
		       plugin_kind_name(desc->kind));
	}
}

void report_rule(struct kit_report *r, const struct rule *rule, enum verdict verdict,
		 const char *why)
{
	static const char *const words[] = { "kept", "BROKEN", "skipped" };
	uint32_t number = r->n[KEPT] + r->n[BROKEN] + r->n[SKIPPED] + 1;
	r->n[verdict]++;
	if (r->form == REPORT_TAP) {
		printf("%sok %u - %s %s%s%s\n", verdict == BROKEN ? "not " : "", number, rule->id,
		       rule->title, verdict == SKIPPED ? " # SKIP " : "",
		       verdict == SKIPPED ? why : "");
		if (verdict == BROKEN)
			printf("# %s\n", why);
	} else if (r->form == REPORT_JUNIT) {
		printf("<testcase classname=\"%s\" name=\"", r->plugin->desc.name);
		xml(rule->id);
		putchar(' ');
		xml(rule->title);
		printf("\">");
		if (verdict != KEPT) {
			printf(verdict == BROKEN ? "<failure message=\"" : "<skipped message=\"");
			xml(why);
			printf("\"/>");
		}
		printf("</testcase>\n");
	} else {
		printf("  %-7s  %-8s  %s\n", words[verdict], rule->id, rule->title);
		if (verdict != KEPT)
			printf("%21s%s\n", "", why);
	}
	fflush(stdout);
}

void report_end(struct kit_report *r)
{
	if (r->form == REPORT_JUNIT)
		printf("</testsuite>\n");
	else if (r->form == REPORT_TEXT)
		printf("%u rules are kept, %u broken, %u skipped\n", r->n[KEPT], r->n[BROKEN],
		       r->n[SKIPPED]);
}

static void page_of(const struct rule *rules)
{
	for (; rules->id; rules++) {
		const struct rule_version *first = rule_first_version(rules->id);
		printf("\n**%s: %s.** %s", rules->id, rules->title, rules->text);
		if (first)
			printf(" Since %s %u.%u.", first->is_of_base ? "ABI" : "interface",
			       first->number.major, first->number.minor);
		putchar('\n');
	}
}

static const char *const introductions[PLUGIN_KINDS] = {
	[MOSAIC_STORE] =
		"A store keeps *streams* (the commit log, the consume queues and the index files) "
		"and small metadata files. A stream is a sequence of bytes that is divided into "
		"*segments* of equal size. To append, the host calls reserve(), fills the "
		"returned space, and calls commit().",
	[MOSAIC_FLUSH] =
		"A flush plugin decides when the commit log is synced. It requests each sync with "
		"port->sync(), and reports the synced offset as the watermark MOSAIC_DURABLE.",
	[MOSAIC_REPLICATION] =
		"A master and its slaves are the *replicas* of a group. An *epoch* is a numbered "
		"period in which one master writes the log. The plugin reports two watermarks: "
		"the broker acknowledges sends up to ACKABLE, and delivers messages up to "
		"VISIBLE. A *capability* is a MOSAIC_REPLICATION_CAP_ flag in the descriptor of "
		"the plugin.",
	[MOSAIC_BALANCE] =
		"A balance plugin chooses the queue for each message, and assigns the queues of a "
		"topic to the members of a consumer group.",
	[MOSAIC_TRANSPORT] =
		"A *frame* is a 4-byte length followed by that many bytes. The host sends data in "
		"two ways: it copies bytes with reserve() and commit(), or it passes a buffer (a "
		"*span*) to send_span().",
	[MOSAIC_FILTER] =
		"compile() turns the subscription expression of a consumer into a *selector*. "
		"match() then applies the selector to each message.",
	[MOSAIC_AUTH] =
		"identify() checks the credentials of a client, allows() decides what that user "
		"may do, and manage() changes users and their policies.",
	[MOSAIC_HOOK] =
		"The host calls before() and message() before it runs a request, and after() when "
		"the request has ended.",
	[MOSAIC_COORDINATOR] =
		"A coordinator is a key-value store that records the master of each group. A "
		"*swap* is a compare-and-swap: it replaces the value of a key only if the key has "
		"an expected value.",
	[MOSAIC_GATEWAY] =
		"A gateway serves another client protocol by submitting *calls*, such as "
		"publish(), to the broker. The kit tests it with a *session*: the bytes that one "
		"client sends, from the file given with --session. GATE-06, GATE-08 and GATE-09 "
		"are guarantees of the host, and appear only in the header.",
	[MOSAIC_ARCHIVE] =
		"An archive keeps commit log records after the broker has deleted them locally. "
		"The plugin *releases* records by reporting a `release_end`, below which the "
		"broker may delete its log. If the plugin uses the archive engine, the engine "
		"follows these rules, and the plugin follows the [object store "
		"rules](#object-store).",
};

static const char page_head[] =
	"# Plugin rules\n"
	"\n"
	"<!-- Generated by `mosaic-plugin-kit --rules`; edit the rule texts in sdk/kit. -->\n"
	"\n"
	"`mosaic-plugin-kit x.so` (the *kit*) tests a plugin against the rules on this\n"
	"page. Read the rules for every kind, and then those for your kind. The kit\n"
	"names a broken rule by its id. `mosaic-plugin-kit --rule ID` repeats just that test.\n"
	"[Writing a plugin](writing-plugins.md) explains how to run the kit.\n"
	"\n"
	"Some rules end with a version, such as `Since ABI 1.1`. If a plugin was\n"
	"compiled with older headers, breaking such a rule causes only a warning.\n"
	"\n"
	"The rules use these terms:\n"
	"\n"
	"- The *host* is the program that loads the plugin: a broker, a NameServer or a client.\n"
	"- The *core thread* runs the host's event loop. The headers mark the functions that\n"
	"  run on it with `[core]`.\n"
	"- A *request* (`struct mosaic_req`) is an operation that may finish later. It\n"
	"  *completes* when the host calls its done() function.\n"
	"- A *watermark* is a commit log offset that a plugin reports with host->watermark().\n"
	"  It states that all bytes below that offset are durable, may be acknowledged, or may\n"
	"  be read.\n";

void report_page(void)
{
	printf("%s\n## Every kind\n", page_head);
	page_of(base_rules);
	page_of(fault_rules);
	for (uint32_t kind = 1; kind < PLUGIN_KINDS; kind++) {
		if (!rules_of(kind))
			continue;
		printf("\n## %s\n\n%s\n", plugin_kind_name(kind), introductions[kind]);
		page_of(rules_of(kind));
	}
	printf("\n## object store\n\n"
	       "These rules apply to an archive plugin that implements `mosaic/object_store.h`.\n"
	       "The kit calls the plugin's four operations directly, without the engine.\n");
	page_of(object_store_rules);
	printf("\n## Wrappers\n\n"
	       "A [wrapper](writing-plugins.md) follows these rules and those of its kind.\n"
	       "BASE-07 and BASE-08 apply to it since ABI 1.2. A wrapper whose operations or\n"
	       "capabilities violate `mosaic/wrap.h` fails to load.\n");
	page_of(wrap_rules);
	page_of(wrap_bytes_rules);
	page_of(wrap_store_rules);
}
