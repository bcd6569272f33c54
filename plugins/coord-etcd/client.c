/*
 * The client thread. All calls go to one etcd member. When a call fails, the instance becomes
 * unavailable and probes the next member, after a login if the options name a user. While the
 * instance is unavailable, requests fail at once instead of waiting for a timeout each.
 *
 * An etcd that is full still serves reads. A write probe finds that before a failover does.
 */
#include "coord_etcd.h"
#include "../common/trust/system_trust.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MAX_RESPONSE_BYTES 65536
#define MAX_RUNNING_CALLS 1024
#define MAX_CONNECTIONS 32L
#define FIRST_CONNECTIONS 2L
#define CALLS_PER_CONNECTION 8 /* with a longer queue, another connection is opened */
#define GROWTH_NS UINT64_C(1000000000)
#define WRITE_PROBE_NS UINT64_C(5000000000)
#define IDLE_PROBE_NS UINT64_C(2000000000)
#define RETRY_PROBE_NS UINT64_C(250000000)
#define GRPC_PERMISSION_DENIED 7
#define GRPC_RESOURCE_EXHAUSTED 8
#define POLL_MS 250
#define LINE_BYTES 264

static const char *current_url(const struct mosaic_coordinator *c)
{
	return c->urls[c->generation % c->n_urls];
}

/* ---- availability ---- */

static const char *log_fields(const struct mosaic_coordinator *c, char line[LINE_BYTES])
{
	snprintf(line, LINE_BYTES, "text=\"%s\"", c->detail);
	return line;
}

static void set_state(struct mosaic_coordinator *c, bool is_available, bool refuses_writes,
		      const char *why)
{
	pthread_mutex_lock(&c->mutex);
	c->is_available = is_available;
	c->refuses_writes = refuses_writes;
	snprintf(c->detail, sizeof(c->detail), "%.100s: %.150s", current_url(c), why);
	for (char *at = c->detail; *at; at++) /* the text may come from the server */
		if (*at < ' ' || *at > '~' || *at == '"' || *at == '\\')
			*at = '\'';
	pthread_mutex_unlock(&c->mutex);
}

static void note_success(struct mosaic_coordinator *c, bool is_write)
{
	char line[LINE_BYTES];
	c->next_probe_ns = c->host->now_ns(c->host) + IDLE_PROBE_NS;
	c->n_failures = 0;
	if (c->is_available && !(is_write && c->refuses_writes))
		return;
	set_state(c, true, false, "connected");
	c->host->log(c->host, MOSAIC_LOG_INFO, "etcd_available", log_fields(c, line));
}

static void note_refused_write(struct mosaic_coordinator *c, const char *why)
{
	char line[LINE_BYTES], text[160];
	bool is_known = c->refuses_writes;
	snprintf(text, sizeof(text), "etcd refuses writes: %.130s", why);
	set_state(c, true, true, text);
	if (!is_known)
		c->host->log(c->host, MOSAIC_LOG_WARN, "etcd_unavailable", log_fields(c, line));
}

static void note_failure(struct mosaic_coordinator *c, const char *why)
{
	char line[LINE_BYTES];
	set_state(c, false, false, why);
	c->next_write_probe_ns = 0;
	c->max_connections = 0;
	/* One failure alone is no outage: a login token expires, or one member restarts. */
	if (++c->n_failures == c->n_urls + 1)
		c->host->log(c->host, MOSAIC_LOG_WARN, "etcd_unavailable", log_fields(c, line));
	c->generation++;
	free(c->authorization);
	c->authorization = NULL;
	c->next_probe_ns =
		c->host->now_ns(c->host) + (c->n_failures > c->n_urls ? RETRY_PROBE_NS : 0);
}

/* ---- calls ---- */

/* Completes the host's request, if the call has one, and frees the call. */
static void end_call(struct mosaic_coordinator *c, struct etcd_call *call, int32_t status)
{
	if (call->request)
		c->host->complete(c->host, &call->request->req,
				  call->kind == ETCD_SWAP ? 0 : status, NULL);
	else
		c->is_probing = false;
	curl_easy_cleanup(call->curl);
	curl_slist_free_all(call->headers);
	curl_slist_free_all(call->addresses);
	free(call->response);
	free(call->body);
	free(call);
}

static size_t on_response_bytes(char *bytes, size_t size, size_t n, void *data)
{
	struct etcd_call *call = data;
	size_t len = size * n;
	char *grown = call->response_len + len <= MAX_RESPONSE_BYTES
			      ? realloc(call->response, call->response_len + len + 1)
			      : NULL;
	if (!grown)
		return 0;
	memcpy(grown + call->response_len, bytes, len);
	call->response = grown;
	call->response_len += len;
	return len;
}

/* libcurl repeats a request if a reused connection breaks. A repeated swap would report a conflict
 * with its own first attempt, so it fails instead. The types are libcurl's. */
/* NOLINTNEXTLINE(readability-non-const-parameter) */
static int on_send(void *data, char *remote_ip, char *local_ip, int remote_port, int local_port)
{
	struct etcd_call *call = data;
	bool is_repeated = call->was_sent && call->kind == ETCD_SWAP;
	(void)remote_ip;
	(void)local_ip;
	(void)remote_port;
	(void)local_port;
	call->was_sent = true;
	return is_repeated ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}

static bool set_tls_options(CURL *curl, const struct etcd_options *o)
{
	const char *trust = trust_file_or_system(o->trust);
	if (trust) /* libcurl would also trust the system's directory of authorities */
		curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
#if CURL_AT_LEAST_VERSION(7, 87, 0)
	/* By default, libcurl ignores a changed trust file for 24 hours. */
	curl_easy_setopt(curl, CURLOPT_CA_CACHE_TIMEOUT, 2L);
#endif
	return (!trust || curl_easy_setopt(curl, CURLOPT_CAINFO, trust) == CURLE_OK) &&
	       curl_easy_setopt(curl, CURLOPT_SSLCERT, o->certificate) == CURLE_OK &&
	       curl_easy_setopt(curl, CURLOPT_SSLKEY, o->key) == CURLE_OK;
}

static bool prepare_call(const struct mosaic_coordinator *c, struct etcd_call *call)
{
	static const char *const paths[] = { [ETCD_READ] = "kv/range",
					     [ETCD_SWAP] = "kv/txn",
					     [ETCD_PROBE] = "kv/range",
					     [ETCD_WRITE_PROBE] = "kv/txn",
					     [ETCD_LOGIN] = "auth/authenticate" };
	char url[512];
	snprintf(url, sizeof(url), "%s/v3/%s", current_url(c), paths[call->kind]);
	call->headers = curl_slist_append(NULL, "Content-Type: application/json");
	CURL *curl = call->curl = curl_easy_init();
	if (!curl || !call->body || !call->headers ||
	    (c->authorization && !curl_slist_append(call->headers, c->authorization)))
		return false;
	call->addresses = curl_names_get(c->names, url);
	curl_names_use(curl, call->addresses);
	curl_easy_setopt(curl, CURLOPT_PRIVATE, call);
	curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, call->error);
	curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)(c->options->timeout_ns / 1000000));
	curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, on_send);
	curl_easy_setopt(curl, CURLOPT_PREREQDATA, call);
	curl_easy_setopt(curl, CURLOPT_HTTPHEADER, call->headers);
	curl_easy_setopt(curl, CURLOPT_POSTFIELDS, call->body);
	curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_response_bytes);
	curl_easy_setopt(curl, CURLOPT_WRITEDATA, call);
	return curl_easy_setopt(curl, CURLOPT_URL, url) == CURLE_OK &&
	       curl_easy_setopt(curl, CURLOPT_PROXY, "") == CURLE_OK &&
	       set_tls_options(curl, c->options);
}

static void send_call(struct mosaic_coordinator *c, struct etcd_call *call)
{
	bool is_refused = call->request && (!c->is_available || c->n_running >= MAX_RUNNING_CALLS);
	call->generation = c->generation;
	if (is_refused || !prepare_call(c, call) ||
	    curl_multi_add_handle(c->multi, call->curl) != CURLM_OK) {
		if (call->request && call->kind == ETCD_SWAP)
			call->request->outcome = MOSAIC_SWAP_NOT_LEADER;
		end_call(c, call, MOSAIC_E_AGAIN);
		return;
	}
	TAILQ_INSERT_TAIL(&c->running, call, entry);
	c->n_running++;
}

static void probe_if_due(struct mosaic_coordinator *c)
{
	const struct etcd_options *o = c->options;
	uint64_t now_ns = c->host->now_ns(c->host);
	bool probes_write = c->is_available && now_ns >= c->next_write_probe_ns;
	if (c->is_probing || (now_ns < c->next_probe_ns && !probes_write))
		return;
	struct etcd_call *call = calloc(1, sizeof(*call));
	if (!call)
		return;
	if (probes_write) {
		call->kind = ETCD_WRITE_PROBE;
		call->body = gateway_write_probe_body(o->prefix);
		c->next_write_probe_ns = now_ns + WRITE_PROBE_NS;
	} else if (o->user && !c->authorization) {
		call->kind = ETCD_LOGIN;
		call->body = gateway_login_body(o->user, o->password);
	} else {
		call->kind = ETCD_PROBE;
		call->body = gateway_range_body(o->prefix, "probe");
	}
	/* The other members are needed when this one fails, and DNS may fail with it. */
	for (uint32_t i = 0; i < c->n_urls; i++)
		curl_slist_free_all(curl_names_get(c->names, c->urls[i]));
	c->is_probing = true;
	send_call(c, call);
}

static bool store_token(struct mosaic_coordinator *c, const json_t *response)
{
	const char *token = json_string_value(json_object_get(response, "token"));
	if (!token || strpbrk(token, "\r\n"))
		return false;
	free(c->authorization);
	if (asprintf(&c->authorization, "Authorization: %s", token) < 0)
		c->authorization = NULL;
	return c->authorization;
}

/* Returns false if the body of a successful HTTP response is not what etcd sends. */
static bool use_response(struct mosaic_coordinator *c, struct etcd_call *call, const json_t *body)
{
	switch (call->kind) {
	case ETCD_READ:
		return gateway_read_range(body, call->request);
	case ETCD_SWAP:
		call->request->outcome = gateway_read_swap(body, call->request);
		return call->request->outcome != MOSAIC_SWAP_UNKNOWN;
	case ETCD_LOGIN:
		return store_token(c, body);
	default:
		return json_is_object(json_object_get(body, "header"));
	}
}

static void remove_call(struct mosaic_coordinator *c, struct etcd_call *call)
{
	curl_multi_remove_handle(c->multi, call->curl);
	TAILQ_REMOVE(&c->running, call, entry);
	c->n_running--;
}

static void finish_call(struct mosaic_coordinator *c, struct etcd_call *call, CURLcode result)
{
	json_t *body = call->response ? json_loadb(call->response, call->response_len, 0, NULL)
				      : NULL;
	const char *message = json_string_value(json_object_get(body, "message"));
	char why[CURL_ERROR_SIZE];
	long http_status = 0;
	remove_call(c, call);
	curl_easy_getinfo(call->curl, CURLINFO_RESPONSE_CODE, &http_status);
	bool is_ok = result == CURLE_OK && http_status == 200 && use_response(c, call, body);
	if (result != CURLE_OK)
		snprintf(why, sizeof(why), "%s",
			 call->error[0] ? call->error : curl_easy_strerror(result));
	else
		snprintf(why, sizeof(why), "HTTP status %ld, %.200s", http_status,
			 message ? message : "not a valid response of etcd's v3 gateway");
	bool is_write = call->kind == ETCD_SWAP || call->kind == ETCD_WRITE_PROBE;
	json_int_t code = json_integer_value(json_object_get(body, "code"));
	/* Calls that were sent before the last failure say nothing about the member in use now. */
	if (call->generation == c->generation) {
		if (is_write && (code == GRPC_RESOURCE_EXHAUSTED || code == GRPC_PERMISSION_DENIED))
			note_refused_write(c, why);
		else if (!is_ok)
			note_failure(c, why);
		else if (call->kind != ETCD_LOGIN)
			note_success(c, is_write);
	}
	json_decref(body);
	end_call(c, call, is_ok ? 0 : MOSAIC_E_AGAIN);
}

/* ---- the thread ---- */

/* For each new connection, libcurl parses all trusted certificates on this thread. With the
 * system's authorities, a burst of connections would take longer than the timeout, so the number
 * of connections grows slowly, and only while calls queue. */
static void limit_connections(struct mosaic_coordinator *c)
{
	uint64_t now_ns = c->host->now_ns(c->host);
	bool is_costly = !c->options->trust && strncasecmp(current_url(c), "https", 5) == 0;
	if (c->max_connections == 0)
		c->max_connections = is_costly ? FIRST_CONNECTIONS : MAX_CONNECTIONS;
	else if (c->max_connections < MAX_CONNECTIONS && now_ns - c->grown_ns >= GROWTH_NS &&
		 c->n_running > c->max_connections * CALLS_PER_CONNECTION)
		c->max_connections++;
	else
		return;
	c->grown_ns = now_ns;
	curl_multi_setopt(c->multi, CURLMOPT_MAX_HOST_CONNECTIONS, c->max_connections);
}

/* Returns the request to close, or NULL. */
static struct mosaic_req *send_queued_calls(struct mosaic_coordinator *c)
{
	struct etcd_calls calls = TAILQ_HEAD_INITIALIZER(calls);
	pthread_mutex_lock(&c->mutex);
	TAILQ_CONCAT(&calls, &c->queued, entry);
	struct mosaic_req *close_req = c->close_req;
	pthread_mutex_unlock(&c->mutex);
	for (struct etcd_call *call, *next = TAILQ_FIRST(&calls); (call = next);) {
		next = TAILQ_NEXT(call, entry);
		send_call(c, call);
	}
	return close_req;
}

void *client_run(void *coordinator)
{
	struct mosaic_coordinator *c = coordinator;
	struct mosaic_req *close_req;
	sigset_t broken_pipe;
	int n;
	pthread_setname_np(pthread_self(), "coord-etcd");
	sigemptyset(&broken_pipe);
	sigaddset(&broken_pipe, SIGPIPE);
	pthread_sigmask(SIG_BLOCK, &broken_pipe, NULL);
	curl_multi_setopt(c->multi, CURLMOPT_MAX_TOTAL_CONNECTIONS, MAX_CONNECTIONS);
	curl_multi_setopt(c->multi, CURLMOPT_MAXCONNECTS, MAX_CONNECTIONS);
	while (!(close_req = send_queued_calls(c))) {
		limit_connections(c);
		curl_multi_perform(c->multi, &n);
		for (CURLMsg *done; (done = curl_multi_info_read(c->multi, &n));) {
			char *call = NULL;
			curl_easy_getinfo(done->easy_handle, CURLINFO_PRIVATE, &call);
			finish_call(c, (struct etcd_call *)(void *)call, done->data.result);
		}
		probe_if_due(c);
		curl_multi_poll(c->multi, NULL, 0, POLL_MS, NULL);
	}
	for (struct etcd_call *call, *next = TAILQ_FIRST(&c->running); (call = next);) {
		next = TAILQ_NEXT(call, entry);
		remove_call(c, call);
		end_call(c, call, MOSAIC_E_CANCELED);
	}
	c->host->complete(c->host, close_req, 0, NULL);
	return NULL;
}
