/*
 * A NameServer and broker on a port of its own that says what the test wants, for what real ones do
 * on bad days only. Each connection has a thread; the test's function runs on it, under the lock.
 * What the test leaves alone is answered as by a broker with the topic T, of one queue, and nothing
 * in it: pulls are held for ever.
 */
#ifndef CLIENT_STAND_IN_H
#define CLIENT_STAND_IN_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "wire/codes.h"
#include "wire/frame.h"
#include "wire/message.h"
#include <arpa/inet.h>
#include <mosaic/consumer.h>
#include <mosaic/producer.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define STAND_IN_CONNS 32
#define LONG_MS 30000 /* for an event that must come: the machine may be slow */

struct asked {
	const struct header *header;
	struct mosaic_slice body;
	uint32_t conn; /* 1, 2, ... in order of connecting */
	/* the answer */
	bool is_held; /* none comes */
	uint32_t delay_ms;
	int32_t code;
	char fields[512]; /* JSON without the braces */
	uint8_t out[4096];
	uint32_t out_len;
};

struct stand_in {
	int fd;
	uint16_t port;
	bool (*answer)(struct stand_in *s, struct asked *a); /* false: the usual */
	void *data;
	struct stand_in *other; /* a second broker of the topic */
	pthread_mutex_t lock;
	pthread_cond_t changed;
	uint32_t n[1000]; /* requests by the last three digits of their code */
	char client_id[128];
	int beaten; /* the connection of the last heartbeat */
	bool has_rival; /* another member of each group, which comes before ours */
	int conns[STAND_IN_CONNS];
	pthread_t threads[STAND_IN_CONNS + 1];
	uint32_t n_conns;
	bool is_ending;
};

static inline void nap_ms(uint32_t ms)
{
	struct timespec t = { .tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000 };
	nanosleep(&t, NULL);
}

static inline uint64_t now_ms(void)
{
	struct timespec t;
	clock_gettime(CLOCK_MONOTONIC, &t);
	return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static inline void put_text(struct asked *a, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	a->out_len = (uint32_t)vsnprintf((char *)a->out, sizeof(a->out), format, args);
	va_end(args);
}

static inline void put_record(struct asked *a, const struct message *given)
{
	struct message m = *given;
	m.topic = slice_str("T");
	m.store_host = m.born_host = (struct host_address){ .ip_len = 4 };
	uint32_t len = record_len(&m);
	assert_in_range(len, 1, sizeof(a->out) - a->out_len);
	record_encode(a->out + a->out_len, len, &m);
	a->out_len += len;
}

static inline void answer_usually(struct stand_in *s, struct asked *a)
{
	const struct header *h = a->header;
	switch (h->code) {
	case REQ_GET_ROUTEINFO_BY_TOPIC:
		put_text(a,
			 "{\"brokerDatas\":[{\"brokerName\":\"a\",\"brokerAddrs\":{\"0\":"
			 "\"127.0.0.1:%u\"}}%s",
			 s->port, s->other ? "," : "");
		if (s->other)
			a->out_len += (uint32_t)sprintf(
				(char *)a->out + a->out_len,
				"{\"brokerName\":\"b\",\"brokerAddrs\":{\"0\":\"127.0.0.1:%u\"}}",
				s->other->port);
		a->out_len += (uint32_t)sprintf(
			(char *)a->out + a->out_len,
			"],\"queueDatas\":[{\"brokerName\":\"a\",\"perm\":6,\"readQueueNums\":1,"
			"\"writeQueueNums\":1}%s]}",
			!s->other ? ""
					 : ",{\"brokerName\":\"b\",\"perm\":6,\"readQueueNums\":1,"
					   "\"writeQueueNums\":1}");
		break;
	case REQ_GET_CONSUMER_LIST_BY_GROUP:
		put_text(a, "{\"consumerIdList\":[%s\"%s\"]}", s->has_rival ? "\"!\"," : "",
			 s->client_id);
		break;
	case REQ_QUERY_CONSUMER_OFFSET:
		snprintf(a->fields, sizeof(a->fields), "\"offset\":\"0\"");
		break;
	case REQ_SEND_MESSAGE_V2:
	case REQ_SEND_BATCH_MESSAGE:
		snprintf(a->fields, sizeof(a->fields),
			 "\"msgId\":\"7F00000100002A9F0000000000000001\",\"queueId\":\"0\","
			 "\"queueOffset\":\"%u\"",
			 s->n[h->code]);
		break;
	case REQ_LOCK_BATCH_MQ:
		put_text(a, "{\"lockOKMQSet\":["
			    "{\"brokerName\":\"a\",\"queueId\":0,\"topic\":\"T\"},"
			    "{\"brokerName\":\"a\",\"queueId\":0,\"topic\":\"%%RETRY%%G\"}]}");
		break;
	case REQ_PULL_MESSAGE:
		a->is_held = true;
		break;
	default:
		break;
	}
}

static inline void see(struct stand_in *s, const struct asked *a)
{
	const char *id = "\"clientID\":\"";
	s->n[a->header->code % 1000]++;
	if (a->header->code == REQ_HEART_BEAT) {
		const char *at = memmem(a->body.ptr, a->body.len, id, strlen(id));
		assert_non_null(at);
		sscanf(at + strlen(id), "%127[^\"]", s->client_id);
		s->beaten = s->conns[a->conn - 1];
	}
}

static inline void reply(int fd, const struct asked *a)
{
	uint8_t frame[6000];
	int len = snprintf((char *)frame + 8, sizeof(frame) - 8,
			   "{\"code\":%d,\"flag\":1,\"language\":\"JAVA\",\"opaque\":%d,"
			   "\"version\":479,\"remark\":\"as told\",\"extFields\":{%s}}",
			   a->code, a->header->opaque, a->fields);
	assert_in_range(len, 1, sizeof(frame) - 8 - a->out_len);
	memcpy(frame + 8 + len, a->out, a->out_len);
	uint32_t words[2] = { htonl((uint32_t)len + 4 + a->out_len), htonl((uint32_t)len) };
	memcpy(frame, words, sizeof(words));
	(void)!send(fd, frame, (size_t)len + 8 + a->out_len, MSG_NOSIGNAL);
}

/* A request of a broker to the client, on the connection that the last heartbeat came on. */
static inline void stand_in_tell(struct stand_in *s, int32_t code, const char *fields)
{
	uint8_t frame[512];
	int len = snprintf((char *)frame + 8, sizeof(frame) - 8,
			   "{\"code\":%d,\"flag\":2,\"language\":\"JAVA\",\"opaque\":%d,"
			   "\"version\":479,\"extFields\":{%s}}", code, 1, fields);
	uint32_t words[2] = { htonl((uint32_t)len + 4), htonl((uint32_t)len) };
	memcpy(frame, words, sizeof(words));
	pthread_mutex_lock(&s->lock);
	assert_int_equal(send(s->beaten, frame, (size_t)len + 8, MSG_NOSIGNAL), len + 8);
	pthread_mutex_unlock(&s->lock);
}

static inline bool read_all(int fd, void *out, size_t len)
{
	return recv(fd, out, len, MSG_WAITALL) == (ssize_t)len;
}

struct stand_in_conn {
	struct stand_in *s;
	uint32_t number;
};

static inline void *serve(void *data)
{
	struct stand_in_conn c = *(struct stand_in_conn *)data;
	struct stand_in *s = c.s;
	int fd = s->conns[c.number - 1];
	uint32_t len;
	free(data);
	while (read_all(fd, &len, 4)) {
		uint8_t *frame = malloc(ntohl(len));
		struct header header;
		struct asked *a = calloc(1, sizeof(*a));
		*a = (struct asked){ .header = &header, .conn = c.number };
		if (read_all(fd, frame, ntohl(len)) &&
		    frame_decode(frame, ntohl(len), &header, &a->body) == 0) {
			pthread_mutex_lock(&s->lock);
			see(s, a);
			if (!s->answer || !s->answer(s, a))
				answer_usually(s, a);
			pthread_cond_broadcast(&s->changed);
			pthread_mutex_unlock(&s->lock);
			nap_ms(a->delay_ms);
			if (!a->is_held && !header_is_oneway(&header))
				reply(fd, a);
		}
		free(frame);
		free(a);
	}
	return NULL;
}

static inline void *accept_all(void *data)
{
	struct stand_in *s = data;
	int fd;
	while ((fd = accept(s->fd, NULL, NULL)) >= 0) {
		pthread_mutex_lock(&s->lock);
		assert_in_range(s->n_conns, 0, STAND_IN_CONNS - 1);
		struct stand_in_conn *c = malloc(sizeof(*c));
		s->conns[s->n_conns++] = fd;
		*c = (struct stand_in_conn){ s, s->n_conns };
		assert_int_equal(pthread_create(&s->threads[s->n_conns], NULL, serve, c), 0);
		pthread_mutex_unlock(&s->lock);
	}
	return NULL;
}

static inline void stand_in_open(struct stand_in *s,
				 bool (*answer)(struct stand_in *s, struct asked *a))
{
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t size = sizeof(at);
	memset(s, 0, sizeof(*s));
	s->answer = answer;
	pthread_mutex_init(&s->lock, NULL);
	pthread_cond_init(&s->changed, NULL);
	s->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(s->fd, (struct sockaddr *)&at, size), 0);
	assert_int_equal(listen(s->fd, 16), 0);
	assert_int_equal(getsockname(s->fd, (struct sockaddr *)&at, &size), 0);
	s->port = ntohs(at.sin_port);
	assert_int_equal(pthread_create(&s->threads[0], NULL, accept_all, s), 0);
}

static inline void stand_in_close(struct stand_in *s)
{
	shutdown(s->fd, SHUT_RDWR);
	pthread_join(s->threads[0], NULL);
	close(s->fd);
	for (uint32_t i = 0; i < s->n_conns; i++) {
		shutdown(s->conns[i], SHUT_RDWR);
		pthread_join(s->threads[i + 1], NULL);
		close(s->conns[i]);
	}
	pthread_cond_destroy(&s->changed);
	pthread_mutex_destroy(&s->lock);
}

/* Until so many requests of a code have come. */
static inline void stand_in_await(struct stand_in *s, int32_t code, uint32_t n)
{
	struct timespec until;
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += LONG_MS / 1000;
	pthread_mutex_lock(&s->lock);
	while (s->n[code % 1000] < n)
		assert_int_equal(pthread_cond_timedwait(&s->changed, &s->lock, &until), 0);
	pthread_mutex_unlock(&s->lock);
}

static inline struct mosaic_client *client_of(const struct stand_in *s)
{
	char namesrv[32];
	struct mosaic_client_options o = { .struct_size = sizeof(o), .namesrv = namesrv };
	struct mosaic_client *client = NULL;
	snprintf(namesrv, sizeof(namesrv), "127.0.0.1:%u", s->port);
	assert_int_equal(mosaic_client_create(&o, &client, NULL), 0);
	assert_int_equal(mosaic_client_start(client, NULL), 0);
	return client;
}

#endif
