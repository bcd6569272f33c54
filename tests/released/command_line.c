#include "command_line.h"
#include <stdio.h>
#include <string.h>

int run_line(const struct child *server, const char *line, char *text, size_t size)
{
	struct child c;
	char words[512], namesrv[32];
	const char *args[32] = { "mosaic" };
	int n = 1;
	snprintf(words, sizeof(words), "%s", line);
	snprintf(namesrv, sizeof(namesrv), "127.0.0.1:%u", server->namesrv);
	for (char *word = strtok(words, " \n"); word && n < 31; word = strtok(NULL, " \n"))
		args[n++] = strcmp(word, "NAMESRV") == 0 ? namesrv : word;
	child_init(&c);
	int status = child_command(&c, text, size, args);
	child_fini(&c);
	return status;
}

void run_well(const struct child *server, const char *line, char *text, size_t size)
{
	char patient[512];
	if (strncmp(line, "produce ", strlen("produce ")) == 0 && !strstr(line, "--timeout")) {
		/* The default timeout of a send is too short for a busy machine. */
		snprintf(patient, sizeof(patient), "%s --timeout 60", line);
		line = patient;
	}
	int status = run_line(server, line, text, size);
	if (status != 0)
		fail_msg("mosaic %s: status %d: %.600s", line, status, text);
}
