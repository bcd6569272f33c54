/* NameServers and brokers, each a process of the real program with a port of its own. */
#include "soak.h"
#include "support/launcher.h"
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static FILE *open_config(const struct server *s)
{
	char path[128];
	snprintf(path, sizeof(path), "%s/%s", s->soak->dir, s->name);
	if (mkdir(path, 0777) != 0 && errno != EEXIST)
		abort();
	snprintf(path, sizeof(path), "%s/%s/conf.json", s->soak->dir, s->name);
	FILE *f = fopen(path, "w");
	if (!f)
		abort();
	return f;
}

static void write_configs(const struct server *servers)
{
	for (int i = 0; i < SERVERS; i++) {
		FILE *f = open_config(&servers[i]);
		if (i < NAMESRVS)
			fprintf(f, "{ \"namesrv\": { \"listen\": \"127.0.0.1:%u\", "
				   "\"kvConfig\": \"kv.json\" } }\n", servers[i].port);
		else
			fprintf(f, "{ \"broker\": { \"name\": \"%s\",\n"
				   "\"address\": \"127.0.0.1:%u\",\n"
				   "\"namesrv\": [\"127.0.0.1:%u\", \"127.0.0.1:%u\"],\n"
				   "\"transport\": { \"plugin\": \"transport-tcp\", "
				   "\"listen\": \"127.0.0.1:%u\" },\n"
				   "\"store\": { \"plugin\": \"store-mmap\", \"dir\": \"store\", "
				   "\"segment\": \"16MiB\" },\n"
				   "\"flush\": { \"plugin\": \"%s\" } } }\n",
				servers[i].name, servers[i].addresses[servers[i].at],
				servers[0].addresses[0], servers[1].addresses[0], servers[i].port,
				i == NAMESRVS ? "flush-sync" : "flush-async");
		if (fclose(f) != 0)
			abort();
	}
}

void servers_init(struct server *servers, struct soak *soak)
{
	for (int i = 0; i < NAMESRVS + BROKERS; i++) {
		servers[i] = (struct server){ .soak = soak, .port = reserve_port(),
					      .addresses = { reserve_port(), reserve_port() } };
		snprintf(servers[i].name, sizeof(servers[i].name),
			 i < NAMESRVS ? "namesrv-%d" : "broker-%d",
			 i < NAMESRVS ? i : i - NAMESRVS);
	}
	snprintf(soak->namesrv, sizeof(soak->namesrv), "127.0.0.1:%u;127.0.0.1:%u",
		 servers[0].addresses[0], servers[1].addresses[0]);
	soak->servers = servers;
	soak->relay = relay_start(servers);
	write_configs(servers);
	for (int i = 0; i < NAMESRVS + BROKERS; i++)
		server_start(&servers[i]);
}

bool command_run(struct soak *s, const char *const *args)
{
	int status = -1;
	waitpid(child_spawn_in(s->dir, "command.log", args), &status, 0);
	if (WIFSIGNALED(status))
		failure(s, "signal %d ended a command: see command.log", WTERMSIG(status));
	return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

void server_start(struct server *s)
{
	const char *const args[] = { "mosaic", "run", "conf.json", "--log-level", "info", NULL };
	char dir[96];

	snprintf(dir, sizeof(dir), "%s/%s", s->soak->dir, s->name);
	s->pid = child_spawn_in(dir, "log", args);
	s->n_starts++;
	s->back_ns = 0;
}

void server_look(struct server *s)
{
	int status;
	if (s->pid == 0 || waitpid(s->pid, &status, WNOHANG) != s->pid)
		return;
	failure(s->soak, "%s has ended by itself, status %#x", s->name, (unsigned)status);
	s->pid = 0;
	s->back_ns = now_ns();
}

void server_stop(struct server *s)
{
	uint64_t until = now_ns() + PATIENCE_MS * UINT64_C(1000000);
	int status = 0;
	pid_t ended;
	kill(s->pid, SIGTERM);
	while ((ended = waitpid(s->pid, &status, WNOHANG)) == 0 && now_ns() < until)
		pause_ms(2);
	/* SIGTERM as the status: it came before the program had a handler. */
	if (ended == s->pid && status != 0 && status != SIGTERM)
		failure(s->soak, "%s was stopped and ended with status %#x", s->name,
			(unsigned)status);
	if (ended == 0) {
		failure(s->soak, "%s does not stop", s->name);
		server_kill(s);
	}
	s->pid = 0;
}

void server_kill(struct server *s)
{
	int status = 0;
	kill(s->pid, SIGKILL);
	waitpid(s->pid, &status, 0);
	if (!WIFSIGNALED(status) || WTERMSIG(status) != SIGKILL)
		failure(s->soak, "%s had ended before the kill, with status %#x", s->name,
			(unsigned)status);
	s->pid = 0;
	s->is_paused = false;
}

void server_pause(struct server *s)
{
	kill(s->pid, SIGSTOP);
	s->is_paused = true;
}

static void tell_relay(const struct server *s, char what)
{
	int n = 0;
	if (sscanf(s->name, "broker-%d", &n) == 1)
		n += NAMESRVS;
	else
		sscanf(s->name, "namesrv-%d", &n);
	const char command[2] = { (char)n, what };
	if (write(s->soak->relay, command, 2) != 2)
		abort();
}

void server_cut(struct server *s)
{
	tell_relay(s, 'c');
}

void server_move(struct server *s)
{
	s->at ^= 1;
	tell_relay(s, 'm');
	write_configs(s->soak->servers);
}

void server_continue(struct server *s)
{
	kill(s->pid, SIGCONT);
	s->is_paused = false;
	s->back_ns = 0;
}
