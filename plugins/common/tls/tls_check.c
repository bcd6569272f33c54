/* Verifies a context's own certificate with the functions that its peers use in a handshake. */
#include "../trust/tls_status.h"
#include "tls_context.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>

struct chain_check {
	struct mosaic_certificate_status *status;
	const char *usage; /* NULL: nothing is a problem */
	bool is_verified;
};

/* Keeps the first problem. */
#define SET_PROBLEM(s, ...)                                                                        \
	((s)->problem[0] ? 0 : snprintf((s)->problem, sizeof((s)->problem), __VA_ARGS__))

/* Continues after each error, so that OpenSSL builds as much of the chain as it can. */
static int note_error(int is_ok, X509_STORE_CTX *chain)
{
	const struct chain_check *check = X509_STORE_CTX_get_app_data(chain);
	int error = X509_STORE_CTX_get_error(chain);
	const char *subject = X509_STORE_CTX_get_error_depth(chain) == 0 ? "it" : "an issuer";
	if (is_ok || !check->usage)
		return 1;
	if (error == X509_V_ERR_INVALID_PURPOSE)
		(void)SET_PROBLEM(check->status, "%s does not allow the usage %s", subject,
				  check->usage);
	else if (check->is_verified || error == X509_V_ERR_CERT_NOT_YET_VALID)
		(void)SET_PROBLEM(check->status, "%s fails verification (%s)", subject,
				  X509_verify_cert_error_string(error));
	return 1;
}

static int64_t seconds_of(const ASN1_TIME *time)
{
	struct tm utc;
	return ASN1_TIME_to_tm(time, &utc) == 1 ? timegm(&utc) : 0;
}

/* Only the CA that the chain ends at counts for the expiry, not the others in the trust file. */
static void note_expiry(X509_STORE_CTX *chain, struct mosaic_certificate_status *s)
{
	STACK_OF(X509) *path = X509_STORE_CTX_get0_chain(chain);
	bool is_trusted = X509_STORE_CTX_get_num_untrusted(chain) < sk_X509_num(path);
	for (int i = 0; i < sk_X509_num(path); i++) {
		const X509 *certificate = sk_X509_value(path, i);
		int64_t issued_s = seconds_of(X509_get0_notBefore(sk_X509_value(path, 0)));
		int64_t expiry_s = seconds_of(X509_get0_notAfter(certificate));
		char name[sizeof(s->expiring)] = "";
		if (!is_trusted && !tls_issuer_counts(i, expiry_s, issued_s))
			return;
		tls_common_name(certificate, name, sizeof(name));
		if (expiry_s != 0)
			tls_status_add(s, expiry_s, name);
	}
}

static void check_chain(SSL_CTX *context, const char *purpose, struct chain_check check)
{
	STACK_OF(X509) *issuers = NULL;
	X509_STORE_CTX *chain = X509_STORE_CTX_new();
	SSL_CTX_get0_chain_certs(context, (void *)&issuers);
	if (chain && X509_STORE_CTX_init(chain, SSL_CTX_get_cert_store(context),
					 SSL_CTX_get0_certificate(context), issuers) == 1) {
		X509_STORE_CTX_set_default(chain, purpose);
		X509_STORE_CTX_set_app_data(chain, &check);
		X509_STORE_CTX_set_verify_cb(chain, note_error);
		(void)X509_verify_cert(chain);
		note_expiry(chain, check.status);
	}
	X509_STORE_CTX_free(chain);
}

static bool has_host(X509 *certificate, const char *host)
{
	const unsigned flags = X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;
	int rc = X509_check_ip_asc(certificate, host, 0);
	if (rc != -2) /* which means that the host is not an IP address */
		return rc == 1;
	return X509_check_host(certificate, host, 0, flags, NULL) == 1 ||
	       X509_check_host(certificate, host, tls_host_length(host), flags, NULL) == 1;
}

static bool is_same_path(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

static void check_use(SSL_CTX *context, const struct tls_settings *settings,
		      const struct mosaic_certificate_use *use, struct mosaic_certificate_status *s)
{
	X509 *certificate = SSL_CTX_get0_certificate(context);
	bool is_verified = use->is_verified && is_same_path(use->trust, settings->trust);
	char name[sizeof(s->expiring)] = "";
	if (use->is_verified)
		check_chain(context, "ssl_server",
			    (struct chain_check){ s, "serverAuth", is_verified });
	if (use->is_client)
		check_chain(context, "ssl_client", (struct chain_check){ s, "clientAuth", false });
	if (use->host && !has_host(certificate, use->host))
		(void)SET_PROBLEM(s, "it does not contain the name %.180s", use->host);
	tls_common_name(certificate, name, sizeof(name));
	if (use->node_names && !tls_is_listed(use->node_names, name))
		(void)SET_PROBLEM(s, "its common name is not that of a node; see nodeNames");
}

void tls_check_own(SSL_CTX *context, const struct tls_settings *settings,
		   const struct mosaic_ext_certificates *server,
		   const struct mosaic_certificate_use *own, struct mosaic_certificate_status *out)
{
	*out = (struct mosaic_certificate_status){ 0 };
	if (!SSL_CTX_get0_certificate(context))
		return;
	bool is_listed = false;
	for (uint32_t i = 0; server && i < server->n_uses; i++) {
		if (!is_same_path(server->uses[i].certificate, settings->certificate))
			continue;
		check_use(context, settings, &server->uses[i], out);
		is_listed = true;
	}
	if (server)
		check_use(context, settings, own, out);
	/* Finds the expiry. Unknown peers probably verify at least the usage. */
	check_chain(context, "ssl_server",
		    (struct chain_check){ out, server && !is_listed ? "serverAuth" : NULL, false });
	ERR_clear_error();
}
