#include "links.h"
#include "../common/names/own_name.h"
#include <endian.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OPEN_TIMEOUT_MS 2000
#define RETRY_MS 100
/* Without this limit, TCP's back-off would keep a link silent long after a partition has ended. */
#define UNACKNOWLEDGED_TIMEOUT_MS 3000
#define KEEPALIVE_SECONDS 10
#define MAX_INCOMING 64
#define MAX_HELLO_BYTES 512
#define MAX_FRAME_BYTES (UINT64_C(256) << 20)
#define MAX_QUEUED_BYTES (UINT64_C(1) << 20)     /* more messages for this server are dropped */
#define TLS_HANDSHAKE_RECORD 0x16
#define HELLO_MAGIC UINT64_C(0x3154464152534f4d) /* "MOSRAFT1" */

struct raft_link {
	LIST_ENTRY(raft_link) entry;
	struct raft_links *links;
	bool is_outgoing, is_open, is_closing;
	bool awaits_lookup;
	/* Each address of a name gets a link of its own, until one of them has connected. */
	uint32_t address_index;
	uint64_t next_address_ms; /* when the next address is tried; 0: never */
	uint64_t deadline_ms;     /* until it is open */
	uint64_t peer;
	char address[LINK_ADDRESS_BYTES];
	SSL *session;    /* NULL: plain text */
	bool is_chosen; /* an incoming link has shown whether it uses TLS */
	uv_tcp_t tcp;
	uv_connect_t connect;
	/* Outgoing: the frames that wait for the connection. Incoming: an incomplete frame. */
	struct field_writer buffer;
	char block[4096];
};

struct link_write {
	uv_write_t write;
	uint8_t *bytes;
};

static const struct addrinfo stream_hints = { .ai_socktype = SOCK_STREAM };

/* Splits "host:port" or "[host]:port". Returns the port, or NULL. */
static const char *split_address(const char *address, char host[LINK_ADDRESS_BYTES])
{
	const char *colon = strrchr(address, ':');
	if (!colon)
		return NULL;
	int brackets = address[0] == '[' && colon - address >= 2;
	snprintf(host, LINK_ADDRESS_BYTES, "%.*s", (int)(colon - address) - 2 * brackets,
		 address + brackets);
	return colon + 1;
}

/* ---- one link ---- */

static struct raft_link *create_link(struct raft_links *links, bool is_outgoing)
{
	struct raft_link *link = calloc(1, sizeof(*link));
	if (!link)
		return NULL;
	link->links = links;
	link->is_outgoing = is_outgoing;
	link->deadline_ms = uv_now(links->listener.loop) + OPEN_TIMEOUT_MS;
	link->tcp.data = link->connect.data = link;
	uv_tcp_init(links->listener.loop, &link->tcp);
	LIST_INSERT_HEAD(&links->all, link, entry);
	links->n_incoming += !is_outgoing;
	return link;
}

static void free_link(uv_handle_t *tcp)
{
	struct raft_link *link = tcp->data;
	SSL_free(link->session);
	free(link->buffer.bytes);
	free(link);
}

static void close_link(struct raft_link *link)
{
	if (link->is_closing)
		return;
	link->is_closing = true;
	link->links->n_incoming -= !link->is_outgoing;
	LIST_REMOVE(link, entry);
	uv_close((uv_handle_t *)&link->tcp, free_link);
}

/* A failed link stays for a moment and discards messages, which limits the rate of attempts. */
static void retry_later(struct raft_link *link)
{
	link->deadline_ms = uv_now(link->tcp.loop) + RETRY_MS;
	if (link->next_address_ms != 0)
		link->next_address_ms = uv_now(link->tcp.loop);
}

/* ---- writing ---- */

static void on_written(uv_write_t *write, int status)
{
	struct link_write *w = write->data;
	if (status != 0)
		close_link(write->handle->data);
	free(w->bytes);
	free(w);
}

/* Writes the bytes of `out` and takes them over. */
static void write_out(struct raft_link *link, struct field_writer *out)
{
	struct link_write *w = out->has_failed ? NULL : malloc(sizeof(*w));
	uv_buf_t bytes = { .base = (char *)out->bytes, .len = out->len };
	if (w && uv_write(&w->write, (uv_stream_t *)&link->tcp, &bytes, 1, on_written) == 0) {
		w->write.data = w;
		w->bytes = out->bytes;
	} else {
		free(w);
		free(out->bytes);
		close_link(link);
	}
	*out = (struct field_writer){ 0 };
}

static void write_encrypted(struct raft_link *link, struct mosaic_slice plain)
{
	struct field_writer out = { 0 };
	link_tls_send(link->session, plain, &out);
	if (out.len > 0 || out.has_failed)
		write_out(link, &out);
}

static void flush(struct raft_link *link)
{
	if (!link->session || link->buffer.has_failed) {
		write_out(link, &link->buffer);
		return;
	}
	write_encrypted(link, written(&link->buffer));
	link->buffer.len = 0;
}

/* ---- receiving ---- */

static bool read_hello(struct raft_link *link, struct mosaic_slice frame)
{
	struct field_reader r = { .rest = frame };
	uint64_t magic = get_number(&r), to = get_number(&r);
	bool is_for_us = magic == HELLO_MAGIC && (to == link->links->id || to == LINK_ANY_SERVER);
	link->peer = get_number(&r);
	struct mosaic_slice address = get_bytes(&r);
	if (!is_for_us || link->peer == 0 || address.len == 0 || address.len >= LINK_ADDRESS_BYTES)
		return false;
	memcpy(link->address, address.ptr, address.len);
	link->is_open = true;
	return true;
}

/* Delivers all complete frames. Returns false if the peer violates the protocol. */
static bool read_frames(struct raft_link *link)
{
	struct mosaic_slice rest = written(&link->buffer);
	for (;;) {
		struct field_reader length = { .rest = rest }, r = { .rest = rest };
		if (get_number(&length) > (link->is_open ? MAX_FRAME_BYTES : MAX_HELLO_BYTES))
			return false;
		struct mosaic_slice frame = get_bytes(&r);
		if (r.has_failed)
			break;
		rest = r.rest;
		if (link->is_open)
			link->links->received(link->links->ctx, link->peer, link->address, frame);
		else if (!read_hello(link, frame))
			return false;
	}
	if (rest.len < link->buffer.len)
		memmove(link->buffer.bytes, rest.ptr, rest.len);
	link->buffer.len = rest.len;
	return true;
}

static void offer_block(uv_handle_t *tcp, size_t suggested, uv_buf_t *buffer)
{
	struct raft_link *link = tcp->data;
	(void)suggested;
	*buffer = uv_buf_init(link->block, sizeof(link->block));
}

static void refuse(struct raft_link *link, const char *why)
{
	struct sockaddr_storage peer;
	char ip[INET6_ADDRSTRLEN] = "unknown";
	int len = sizeof(peer);
	if (uv_tcp_getpeername(&link->tcp, (struct sockaddr *)&peer, &len) == 0)
		uv_ip_name((struct sockaddr *)&peer, ip, sizeof(ip));
	link_tls_log_refusal(&link->links->tls, uv_now(link->tcp.loop),
			     link->is_outgoing ? link->address : ip, why);
	close_link(link);
}

/* Decides from the first bytes whether an incoming link uses TLS. Returns NULL, or why it is
 * refused. A plain link begins with the length of a hello, whose second byte is at most 2. */
static const char *choose_protocol(struct raft_link *link, struct mosaic_slice first)
{
	struct link_tls *tls = &link->links->tls;
	link->is_chosen = true;
	if (first.ptr[0] != TLS_HANDSHAKE_RECORD || (first.len > 1 && first.ptr[1] != 3))
		return !tls->context || tls->options->accepts_plain
			       ? NULL
			       : "the peer uses plain text, but this NameServer requires TLS";
	if (!tls->context)
		return "the peer uses TLS, but this NameServer's coordinator has no certificate";
	link->session = link_tls_begin(tls, false);
	return link->session ? NULL : "out of memory";
}

static void read_incoming(struct raft_link *link, struct mosaic_slice bytes)
{
	const char *why = link->is_chosen ? NULL : choose_protocol(link, bytes);
	if (!why && link->session) {
		why = link_tls_receive(link->session, bytes, &link->buffer);
		write_encrypted(link, (struct mosaic_slice){ 0 }); /* the handshake, or an alert */
	} else if (!why) {
		put_raw(&link->buffer, bytes.ptr, bytes.len);
	}
	if (why)
		refuse(link, why);
	else if (link->buffer.has_failed || (link->buffer.len > 0 && !read_frames(link)))
		close_link(link);
}

/* Opens an outgoing link when its handshake has ended. The peer sends no plain text on it. */
static void shake_hands(struct raft_link *link, struct mosaic_slice bytes)
{
	struct field_writer ignored = { 0 };
	const char *why = link_tls_receive(link->session, bytes, &ignored);
	free(ignored.bytes);
	write_encrypted(link, (struct mosaic_slice){ 0 });
	if (why) {
		refuse(link, why);
	} else if (!link->is_open && !link->is_closing && SSL_is_init_finished(link->session)) {
		link->is_open = true;
		flush(link);
	}
}

/* An outgoing link is read for its handshake, and to notice at once that the peer has closed it. */
static void on_bytes(uv_stream_t *tcp, ssize_t n, const uv_buf_t *buffer)
{
	struct raft_link *link = tcp->data;
	struct mosaic_slice bytes = { (const uint8_t *)buffer->base, (size_t)n };
	if (n < 0)
		close_link(link);
	else if (n > 0 && !link->is_outgoing)
		read_incoming(link, bytes);
	else if (n > 0 && link->session)
		shake_hands(link, bytes);
}

static bool start_reading(struct raft_link *link)
{
	int timeout_ms = UNACKNOWLEDGED_TIMEOUT_MS, fd;
	uv_tcp_nodelay(&link->tcp, 1);
	uv_tcp_keepalive(&link->tcp, 1, KEEPALIVE_SECONDS);
	if (uv_fileno((uv_handle_t *)&link->tcp, &fd) == 0)
		setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof(timeout_ms));
	return uv_read_start((uv_stream_t *)&link->tcp, offer_block, on_bytes) == 0;
}

static void on_connection(uv_stream_t *listener, int status)
{
	struct raft_links *links = listener->data;
	struct raft_link *link = status == 0 ? create_link(links, false) : NULL;
	if (link && (uv_accept(listener, (uv_stream_t *)&link->tcp) != 0 ||
		     links->n_incoming > MAX_INCOMING || !start_reading(link)))
		close_link(link);
}

/* ---- connecting ---- */

static bool leads_to(const struct raft_link *link, uint64_t to, const char *address)
{
	return link->is_outgoing && link->peer == to && strcmp(link->address, address) == 0;
}

static void on_connected(uv_connect_t *connect, int status)
{
	struct raft_link *link = connect->data;
	struct link_tls *tls = &link->links->tls;
	if (status != 0 || link->is_closing || !start_reading(link)) {
		retry_later(link);
		return;
	}
	link->next_address_ms = 0;
	for (struct raft_link *other, *next = LIST_FIRST(&link->links->all); (other = next);) {
		next = LIST_NEXT(other, entry);
		if (other != link && leads_to(other, link->peer, link->address))
			close_link(other);
	}
	if (!tls->context || tls->options->dials_plain) {
		link->is_open = true;
		flush(link);
	} else if ((link->session = link_tls_begin(tls, true))) {
		shake_hands(link, (struct mosaic_slice){ 0 });
	}
}

/* Returns the port. Sets no addresses if the host has none yet, or the text is not an address. */
static uint16_t resolve(struct raft_links *links, const char *address, uint64_t max_age_ms,
			struct name_result *out)
{
	char host[LINK_ADDRESS_BYTES];
	const char *port = split_address(address, host);
	*out = (struct name_result){ .n = port != NULL };
	if (port && uv_ip4_addr(host, 0, &out->addresses[0].v4) != 0 &&
	    uv_ip6_addr(host, 0, &out->addresses[0].v6) != 0)
		name_cache_get(links->peer_names, host, max_age_ms, out);
	return port ? (uint16_t)strtoul(port, NULL, 10) : 0;
}

void links_look_up(struct raft_links *links, const char *address)
{
	struct name_result ignored;
	(void)resolve(links, address, NAME_REFRESH_MS, &ignored);
}

/* An outdated address does no harm: another server refuses the hello. */
static void connect_link(struct raft_link *link)
{
	struct name_result found;
	uint16_t port = resolve(link->links, link->address, RETRY_MS, &found);
	link->awaits_lookup = link->address_index >= found.n;
	if (link->awaits_lookup)
		return;
	union name_address *address = &found.addresses[link->address_index];
	address->v6.sin6_port = htobe16(port);
	if (link->address_index + 1 < found.n)
		link->next_address_ms = uv_now(link->tcp.loop) + NAME_NEXT_ADDRESS_MS;
	if (uv_tcp_connect(&link->connect, &link->tcp, &address->any, on_connected) != 0)
		retry_later(link);
}

static struct raft_link *dial(struct raft_links *links, uint64_t to, const char *address,
			      uint32_t address_index)
{
	struct raft_link *link = create_link(links, true);
	if (!link)
		return NULL;
	link->peer = to;
	link->address_index = address_index;
	snprintf(link->address, sizeof(link->address), "%s", address);
	connect_link(link);
	return link;
}

static void dial_next_address(struct raft_link *link)
{
	struct raft_link *next =
		dial(link->links, link->peer, link->address, link->address_index + 1);
	link->next_address_ms = 0;
	if (!next)
		return;
	put_raw(&next->buffer, link->buffer.bytes, link->buffer.len);
	next->buffer.has_failed |= link->buffer.has_failed;
}

static void put_hello(struct raft_link *link)
{
	const struct raft_links *links = link->links;
	struct field_writer hello = { 0 };
	put_number(&hello, HELLO_MAGIC);
	put_number(&hello, link->peer);
	put_number(&hello, links->id);
	put_bytes(&hello, (struct mosaic_slice){ (const uint8_t *)links->address,
						 strlen(links->address) });
	put_bytes(&link->buffer, written(&hello));
	free(hello.bytes);
}

void links_send(struct raft_links *links, uint64_t to, const char *address,
		struct mosaic_slice message)
{
	struct raft_link *link;
	LIST_FOREACH (link, &links->all, entry)
		if (leads_to(link, to, address))
			break;
	if (!link && (link = dial(links, to, address, 0)))
		put_hello(link);
	for (struct raft_link *next = link; (link = next);) {
		next = LIST_NEXT(link, entry);
		if (!leads_to(link, to, address) ||
		    link->buffer.len + link->tcp.write_queue_size > MAX_QUEUED_BYTES)
			continue;
		put_bytes(&link->buffer, message);
		if (link->is_open)
			flush(link);
	}
}

/* ---- lifecycle ---- */

static int bind_and_listen(struct raft_links *links, const char *port)
{
	uv_tcp_t *listener = &links->listener;
	bool is_name = own_name_address(links->names, links->listen_host, links->listen_ip);
	const char *host = is_name ? links->listen_ip : links->listen_host;
	uv_getaddrinfo_t resolver;
	int rc = port ? uv_getaddrinfo(listener->loop, &resolver, NULL, host, port, &stream_hints)
		      : UV_EINVAL;
	if (rc != 0)
		return rc;
	rc = uv_tcp_bind(listener, resolver.addrinfo->ai_addr, 0);
	uv_freeaddrinfo(resolver.addrinfo);
	return rc != 0 ? rc : uv_listen((uv_stream_t *)listener, 128, on_connection);
}

static void listen_again(uv_handle_t *closed)
{
	struct raft_links *links = closed->data;
	if (links->is_closed)
		return;
	uv_tcp_init(closed->loop, &links->listener);
	links->listener.data = links;
	if (bind_and_listen(links, links->listen_port) != 0)
		links->listen_ip[0] = '\0'; /* so that links_expire() tries again */
}

void links_expire(struct raft_links *links)
{
	uint64_t now_ms = uv_now(links->listener.loop);
	char ip[INET6_ADDRSTRLEN];
	link_tls_poll(&links->tls, now_ms);
	if (!uv_is_closing((uv_handle_t *)&links->listener) &&
	    own_name_address(links->names, links->listen_host, ip) &&
	    strcmp(ip, links->listen_ip) != 0)
		uv_close((uv_handle_t *)&links->listener, listen_again);
	for (struct raft_link *link, *next = LIST_FIRST(&links->all); (link = next);) {
		next = LIST_NEXT(link, entry);
		if (link->awaits_lookup)
			connect_link(link);
		if (link->next_address_ms != 0 && now_ms >= link->next_address_ms)
			dial_next_address(link);
		if (!link->is_open && now_ms >= link->deadline_ms)
			close_link(link);
	}
}

int links_open(struct raft_links *links, uv_loop_t *loop, const char *listen, const char *address,
	       struct mosaic_error *error)
{
	struct sockaddr_in6 bound = { 0 }; /* the port has the same offset in sockaddr_in */
	int len = sizeof(bound);
	uv_tcp_init(loop, &links->listener);
	links->listener.data = links;
	links->peer_names = name_cache_create(NULL, NULL);
	int rc = links->peer_names
			 ? bind_and_listen(links, split_address(listen, links->listen_host))
			 : UV_ENOMEM;
	if (rc == 0)
		rc = uv_tcp_getsockname(&links->listener, (struct sockaddr *)&bound, &len);
	if (rc != 0) {
		snprintf(error->text, sizeof(error->text),
			 "coord-raft cannot listen on %s: %s; check the options \"address\" and "
			 "\"listen\"", listen, uv_strerror(rc));
		return error->code = MOSAIC_E_IO;
	}
	snprintf(links->listen_port, sizeof(links->listen_port), "%u",
		 (unsigned)be16toh(bound.sin6_port));
	const char *colon = strrchr(address, ':');
	if (colon && strcmp(colon, ":0") == 0)
		snprintf(links->address, sizeof(links->address), "%.*s:%u", (int)(colon - address),
			 address, (unsigned)be16toh(bound.sin6_port));
	else
		snprintf(links->address, sizeof(links->address), "%s", address);
	return 0;
}

void links_close(struct raft_links *links)
{
	while (!LIST_EMPTY(&links->all))
		close_link(LIST_FIRST(&links->all));
	name_cache_destroy(links->peer_names);
	links->peer_names = NULL;
	links->is_closed = true;
	if (!uv_is_closing((uv_handle_t *)&links->listener))
		uv_close((uv_handle_t *)&links->listener, NULL);
}
