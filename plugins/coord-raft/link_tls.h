/*
 * TLS for the links between Raft servers. Both ends prove their identity with a certificate that a
 * trusted authority has signed and that has the common name of a node. Applications often have
 * certificates from the same authority, so the signature alone is not enough.
 *
 * OpenSSL never touches the socket: the caller passes ciphertext in and takes ciphertext out.
 */
#ifndef COORD_RAFT_LINK_TLS_H
#define COORD_RAFT_LINK_TLS_H

#include "../common/trust/tls_watch.h"
#include "fields.h"
#include "tls_context.h"
#include <mosaic/host.h>
#include <pthread.h>

struct link_tls_options {
	struct tls_settings settings; /* without a certificate, links use plain text */
	const char *node_names;       /* separated by commas; NULL: this server's own name */
	uint32_t accepts_plain, dials_plain;
};

struct link_tls {
	const struct mosaic_host *host;
	const struct link_tls_options *options;
	pthread_mutex_t status_lock; /* the core thread reads the status for the metrics */
	struct mosaic_certificate_status status;
	int64_t next_warning_s;
	uint64_t next_poll_ms;
	SSL_CTX *context; /* NULL without a certificate */
	struct tls_watch watch;
	uint64_t next_log_ms;
};

/* Checks the options and loads their files. Returns 0 or MOSAIC_E_INVAL. */
int link_tls_init(struct link_tls *tls, const struct mosaic_host *host,
		  const struct link_tls_options *options, struct mosaic_error *error);
void link_tls_fini(struct link_tls *tls);

/* Returns a session for a new link, or NULL. Loads the files again first if they have changed. */
SSL *link_tls_begin(struct link_tls *tls, bool is_outgoing);
/* Consumes ciphertext, advances the handshake and appends the plain text to `plain`. Returns NULL,
 * or the reason why the link must be closed. */
const char *link_tls_receive(SSL *session, struct mosaic_slice ciphertext,
			     struct field_writer *plain);
/* Encrypts `plain`, which must be empty before the handshake has ended, and appends all ciphertext
 * that is ready to `out`. */
void link_tls_send(SSL *session, struct mosaic_slice plain, struct field_writer *out);
/* Every 2 s, reloads changed files and warns about the certificate. Call it regularly. */
void link_tls_poll(struct link_tls *tls, uint64_t now_ms);
/* Logs why a link was refused, at most once in 10 seconds. */
void link_tls_log_refusal(struct link_tls *tls, uint64_t now_ms, const char *peer, const char *why);

#endif
