#include "link_tls.h"
#include "../common/trust/tls_status.h"
#include <openssl/err.h>
#include <stdio.h>
#include <string.h>

#define NAME_BYTES 128
#define POLL_INTERVAL_MS 2000
#define LOG_INTERVAL_MS 10000

/* ---- the peer's name ---- */

static int verify_node(int is_trusted, X509_STORE_CTX *chain)
{
	if (!is_trusted || X509_STORE_CTX_get_error_depth(chain) != 0)
		return is_trusted;
	const SSL *session =
		X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx());
	const struct link_tls *tls = SSL_get_app_data(session);
	const char *names = tls->options->node_names;
	char name[NAME_BYTES] = "", own[NAME_BYTES] = "";
	tls_common_name(X509_STORE_CTX_get0_cert(chain), name, sizeof(name));
	tls_common_name(SSL_get_certificate(session), own, sizeof(own));
	/* A name with a comma could match several items of the list together. */
	bool is_listed = names && !strchr(name, ',') && tls_is_listed(names, name);
	if (name[0] != '\0' && (names ? is_listed : strcmp(name, own) == 0))
		return 1;
	X509_STORE_CTX_set_error(chain, X509_V_ERR_APPLICATION_VERIFICATION);
	return 0;
}

/* ---- the files ---- */

static const char *check_options(const struct link_tls_options *o)
{
	const struct tls_settings *s = &o->settings;
	if (!s->certificate && (s->key || s->trust || o->node_names))
		return "\"key\", \"trust\" and \"nodeNames\" need the option \"certificate\"";
	if (s->certificate && !s->trust)
		return "\"certificate\" needs the option \"trust\", the authorities that have "
		       "signed the NameServers' certificates";
	if (s->certificate && o->dials_plain && !o->accepts_plain)
		return "\"dial\": \"plain\" needs \"mode\": \"optional\"";
	return NULL;
}

/* Without the option nodeNames, any common name works if all peers get the same. */
static void check_certificate(const struct link_tls *tls, SSL_CTX *context,
			      struct mosaic_certificate_status *out)
{
	const struct link_tls_options *o = tls->options;
	char name[NAME_BYTES] = "";
	tls_common_name(SSL_CTX_get0_certificate(context), name, sizeof(name));
	const struct mosaic_certificate_use own = { .trust = o->settings.trust,
						    .node_names =
							    o->node_names ? o->node_names : name,
						    .is_verified = true,
						    .is_client = true };
	tls_check_own(context, &o->settings,
		      tls->host->extension(tls->host, MOSAIC_EXT_CERTIFICATES), &own, out);
}

static void check_current(struct link_tls *tls)
{
	struct mosaic_certificate_status status;
	check_certificate(tls, tls->context, &status);
	pthread_mutex_lock(&tls->status_lock);
	tls->status = status;
	pthread_mutex_unlock(&tls->status_lock);
}

static void collect_metrics(void *data, struct mosaic_metric_sink *sink)
{
	struct link_tls *tls = data;
	pthread_mutex_lock(&tls->status_lock);
	tls_status_collect(&tls->status, sink);
	pthread_mutex_unlock(&tls->status_lock);
}

int link_tls_init(struct link_tls *tls, const struct mosaic_host *host,
		  const struct link_tls_options *options, struct mosaic_error *error)
{
	const char *problem = check_options(options);
	*tls = (struct link_tls){ .host = host,
				  .options = options,
				  .status_lock = PTHREAD_MUTEX_INITIALIZER };
	if (problem) {
		snprintf(error->text, sizeof(error->text), "%s", problem);
		return error->code = MOSAIC_E_INVAL;
	}
	if (!options->settings.certificate)
		return 0;
	tls_watch_init(&tls->watch, options->settings.certificate, options->settings.key,
		       options->settings.trust);
	tls->context = tls_context_load(&options->settings, error);
	if (!tls->context)
		return MOSAIC_E_INVAL;
	check_current(tls);
	const struct mosaic_ext_metrics *metrics = host->extension(host, MOSAIC_EXT_METRICS);
	if (metrics)
		metrics->set_collector(host, collect_metrics, tls);
	return 0;
}

void link_tls_fini(struct link_tls *tls)
{
	SSL_CTX_free(tls->context);
	tls->context = NULL;
}

/* An address must not end the quoted field of a log line. */
static const char *without_quotes(char *text)
{
	for (char *at = text; (at = strpbrk(at, "\"\\")); at++)
		*at = '\'';
	return text;
}

static void warn_of_new_name(const struct link_tls *tls, const SSL_CTX *next)
{
	char old[NAME_BYTES] = "", name[NAME_BYTES] = "";
	tls_common_name(SSL_CTX_get0_certificate(tls->context), old, sizeof(old));
	tls_common_name(SSL_CTX_get0_certificate(next), name, sizeof(name));
	if (!tls->options->node_names && strcmp(old, name) != 0)
		tls->host->log(tls->host, MOSAIC_LOG_WARN, "raft_name_changed",
			       "text=\"the TLS certificate has a new common name: give all "
			       "NameServers the same one, or they refuse each other's new "
			       "connections\"");
}

static void reload_if_changed(struct link_tls *tls)
{
	struct mosaic_error error = { .struct_size = sizeof(error) };
	struct mosaic_certificate_status status;
	if (!tls_watch_is_due(&tls->watch))
		return;
	SSL_CTX *context = tls_context_load(&tls->options->settings, &error);
	if (context)
		check_certificate(tls, context, &status);
	if (!context || !tls_status_may_replace(&tls->status, &status, &error)) {
		SSL_CTX_free(context);
		(void)tls_watch_failed(&tls->watch, tls->host, &error);
		return;
	}
	warn_of_new_name(tls, context);
	SSL_CTX_free(tls->context);
	tls->context = context;
	tls->next_warning_s = 0;
	check_current(tls);
	tls_watch_loaded(&tls->watch, tls->host);
}

void link_tls_poll(struct link_tls *tls, uint64_t now_ms)
{
	if (!tls->context || now_ms < tls->next_poll_ms)
		return;
	tls->next_poll_ms = now_ms + POLL_INTERVAL_MS;
	if (!tls_status_works(&tls->status)) /* the result depends on the time */
		check_current(tls);
	reload_if_changed(tls);
	tls_status_warn(&tls->status, tls->host, &tls->next_warning_s);
}

/* ---- one session ---- */

SSL *link_tls_begin(struct link_tls *tls, bool is_outgoing)
{
	reload_if_changed(tls);
	SSL *session = SSL_new(tls->context);
	BIO *input = BIO_new(BIO_s_mem()), *output = BIO_new(BIO_s_mem());
	if (!session || !input || !output) {
		SSL_free(session);
		BIO_free(input);
		BIO_free(output);
		return NULL;
	}
	SSL_set_bio(session, input, output);
	SSL_set_app_data(session, tls);
	SSL_set_verify(session, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, verify_node);
	if (is_outgoing)
		SSL_set_connect_state(session);
	else
		SSL_set_accept_state(session);
	return session;
}

static const char *explain(const SSL *session)
{
	const char *reason = tls_take_error();
	long verdict = SSL_get_verify_result(session);
	if (verdict == X509_V_ERR_APPLICATION_VERIFICATION)
		return "the common name in the peer's certificate is not a node's; see 'nodeNames'";
	return verdict == X509_V_OK ? reason : X509_verify_cert_error_string(verdict);
}

const char *link_tls_receive(SSL *session, struct mosaic_slice ciphertext,
			     struct field_writer *plain)
{
	uint8_t block[4096];
	int len = (int)ciphertext.len;
	ERR_clear_error();
	if (len > 0 && BIO_write(SSL_get_rbio(session), ciphertext.ptr, len) != len)
		return "out of memory";
	while ((len = SSL_read(session, block, sizeof(block))) > 0)
		put_raw(plain, block, (size_t)len);
	return SSL_get_error(session, len) == SSL_ERROR_WANT_READ ? NULL : explain(session);
}

void link_tls_send(SSL *session, struct mosaic_slice plain, struct field_writer *out)
{
	uint8_t block[4096];
	size_t n_written;
	if (plain.len > 0 && SSL_write_ex(session, plain.ptr, plain.len, &n_written) != 1)
		out->has_failed = true;
	for (int len; (len = BIO_read(SSL_get_wbio(session), block, sizeof(block))) > 0;)
		put_raw(out, block, (size_t)len);
}

void link_tls_log_refusal(struct link_tls *tls, uint64_t now_ms, const char *peer, const char *why)
{
	char address[280], text[500];
	if (now_ms < tls->next_log_ms)
		return;
	tls->next_log_ms = now_ms + LOG_INTERVAL_MS;
	snprintf(address, sizeof(address), "%s", peer);
	snprintf(text, sizeof(text), "peer=\"%s\" text=\"a Raft connection was closed: %s\"",
		 without_quotes(address), why);
	tls->host->log(tls->host, MOSAIC_LOG_WARN, "raft_link_refused", text);
}
