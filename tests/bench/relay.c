/*
 * The least that a master and its slave can do: the master appends what is sent to a file and
 * passes it on, the slave appends it and says how much it has.
 *
 *   relay PORT async|sync NANOSECONDS MASTER_FILE SLAVE_FILE
 *
 * The master works so long on each message. It ends with its first client; the slave has PORT + 1.
 */
#include "conn.h"

#include "base/mem.h"
#include "wire/codes.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define ANSWER_ROOM 512
#define CLIENTS_MOST 1024
#define WAITING_MOST 65536

struct relay {
	bool waits;
	int64_t work_ns;
	int epoll, file;
	struct conn listener, slave, clients[CLIENTS_MOST];
	uint32_t n_clients;
	uint64_t end, copied; /* bytes */
	uint64_t n_sends, n_answers;
	struct {
		struct conn *client;
		int32_t opaque;
		uint64_t end;
	} sends[WAITING_MOST];
};

static int64_t now_ns(void)
{
	struct timespec ts;
	clock_gettime(CLOCK_MONOTONIC, &ts);
	return ts.tv_sec * INT64_C(1000000000) + ts.tv_nsec;
}

static int accept_one(int listener)
{
	int fd = accept(listener, NULL, NULL), on = 1;
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	return fd;
}

static void append(int file, const uint8_t *bytes, size_t len)
{
	if (len > 0 && write(file, bytes, len) != (ssize_t)len) {
		perror("relay: cannot write");
		exit(1);
	}
}

static void be_slave(int fd, int file)
{
	static uint8_t bytes[256 * 1024];
	uint64_t has = 0;
	for (ssize_t n; (n = read(fd, bytes, sizeof(bytes))) > 0;) {
		append(file, bytes, (size_t)n);
		has += (uint64_t)n;
		send(fd, &has, sizeof(has), MSG_NOSIGNAL);
	}
	exit(0);
}

static void on_send(struct conn *c, const struct header *header, struct mosaic_slice body,
		    void *data)
{
	struct relay *r = data;
	for (int64_t until = now_ns() + r->work_ns; now_ns() < until;)
		continue;
	buf_append_slice(&r->slave.out, body);
	r->end += body.len;
	ASSERT(r->n_sends - r->n_answers < WAITING_MOST);
	r->sends[r->n_sends % WAITING_MOST].client = c;
	r->sends[r->n_sends % WAITING_MOST].opaque = header->opaque;
	r->sends[r->n_sends++ % WAITING_MOST].end = r->end;
}

static void hear_slave(struct relay *r)
{
	uint64_t has[64];
	ssize_t n = read(r->slave.fd, has, sizeof(has));
	ASSERT(n > 0 && (size_t)n % sizeof(has[0]) == 0);
	r->copied = has[(size_t)n / sizeof(has[0]) - 1];
}

static void answer(struct relay *r)
{
	for (struct header_writer w; r->n_answers < r->n_sends; r->n_answers++) {
		uint64_t i = r->n_answers % WAITING_MOST;
		struct buf *out = &r->sends[i].client->out;
		if (r->waits && r->sends[i].end > r->copied)
			break;
		header_begin(&w, buf_room(out, ANSWER_ROOM), ANSWER_ROOM, SERIALIZE_JSON,
			     RES_SUCCESS, r->sends[i].opaque, HEADER_RESPONSE, LANGUAGE_OTHER,
			     VERSION_V5_3_3);
		out->len += header_end(&w, 0);
	}
	for (uint32_t i = 0; i < r->n_clients; i++)
		(void)conn_flush(&r->clients[i]);
}

static void watch(const struct relay *r, struct conn *c)
{
	struct epoll_event event = { .events = EPOLLIN, .data.ptr = c };
	epoll_ctl(r->epoll, EPOLL_CTL_ADD, c->fd, &event);
}

static bool turn(struct relay *r)
{
	struct epoll_event events[CLIENTS_MOST];
	int n = epoll_wait(r->epoll, events, CLIENTS_MOST, -1);
	for (int i = 0; i < n; i++) {
		struct conn *c = events[i].data.ptr;
		if (c == &r->slave) {
			hear_slave(r);
		} else if (c == &r->listener) {
			ASSERT(r->n_clients < CLIENTS_MOST);
			r->clients[r->n_clients].fd = accept_one(c->fd);
			watch(r, &r->clients[r->n_clients++]);
		} else if (!conn_read(c, on_send, r)) {
			return false;
		}
		append(r->file, r->slave.out.data, r->slave.out.len);
		if (!conn_flush(&r->slave)) /* at once: the slave works while the next is read */
			return false;
		answer(r);
	}
	return true;
}

int main(int argc, char **argv)
{
	static struct relay r;
	if (argc != 6) {
		fputs("usage: relay PORT async|sync NANOSECONDS MASTER_FILE SLAVE_FILE\n", stderr);
		return 2;
	}
	uint16_t port = (uint16_t)atoi(argv[1]);
	int for_master = conn_listen((uint16_t)(port + 1));
	if (fork() == 0)
		be_slave(accept_one(for_master), creat(argv[5], 0600));
	r.waits = strcmp(argv[2], "sync") == 0;
	r.work_ns = atoi(argv[3]);
	r.file = creat(argv[4], 0600);
	r.epoll = epoll_create1(EPOLL_CLOEXEC);
	r.slave = conn_dial((uint16_t)(port + 1));
	r.listener.fd = conn_listen(port);
	watch(&r, &r.slave);
	watch(&r, &r.listener);
	puts("ready");
	fflush(stdout);
	while (turn(&r))
		continue;
	return 0;
}
