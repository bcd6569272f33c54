/*
 * The state of one coord-etcd instance. The core thread runs coord_etcd.c and queues calls. The
 * client thread runs client.c, sends the calls with libcurl and completes the host's requests.
 */
#ifndef COORD_ETCD_H
#define COORD_ETCD_H

#include "../common/resolver/curl_names.h"
#include "gateway.h"
#include <curl/curl.h>
#include <pthread.h>
#include <sys/queue.h>

#define ETCD_MAX_URLS 9

struct etcd_options {
	const char *urls, *prefix;
	const char *trust, *certificate, *key;
	const char *user, *password;
	uint64_t timeout_ns;
};

enum etcd_call_kind {
	ETCD_READ,
	ETCD_SWAP,
	ETCD_PROBE,
	ETCD_WRITE_PROBE,
	ETCD_LOGIN
};

/* One HTTP request. */
struct etcd_call {
	TAILQ_ENTRY(etcd_call) entry;
	enum etcd_call_kind kind;
	struct mosaic_coordinator_request *request; /* NULL for a probe or a login */
	char *body;
	uint64_t generation; /* of the instance, when the call was sent */
	bool was_sent;
	CURL *curl;
	struct curl_slist *headers, *addresses;
	char *response;
	size_t response_len;
	char error[CURL_ERROR_SIZE];
};
TAILQ_HEAD(etcd_calls, etcd_call);

struct mosaic_coordinator {
	const struct mosaic_host *host;
	const struct etcd_options *options;
	char *url_text; /* a copy of the option, which `urls` point into */
	const char *urls[ETCD_MAX_URLS];
	uint32_t n_urls;
	CURLM *multi;
	struct name_cache *names;
	bool has_curl, has_thread;
	pthread_t thread;

	/* Both threads use these members under the mutex. */
	pthread_mutex_t mutex;
	struct etcd_calls queued;
	bool is_available;
	bool refuses_writes; /* etcd serves reads, but has no space or denies the permission */
	char detail[256];
	struct mosaic_req *close_req;

	/* Only the client thread uses these members. */
	struct etcd_calls running;
	uint32_t n_running;
	uint64_t generation; /* counts failures; selects the URL in use */
	uint32_t n_failures; /* since the last success */
	char *authorization; /* the header line with the login token, or NULL */
	bool is_probing;
	uint64_t next_probe_ns, next_write_probe_ns;
	long max_connections;
	uint64_t grown_ns; /* when max_connections last changed */
};

/* The client thread. It ends after close_req is set, and completes that request. */
void *client_run(void *coordinator);

#endif
