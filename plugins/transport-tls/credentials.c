/* Loads the certificate, the private key and the trusted authorities into an OpenSSL context. */
#include "tls.h"

#include "../common/trust/system_trust.h"
#include <openssl/err.h>

void tls_credentials_check(const struct tls *tls, SSL_CTX *context,
			   struct mosaic_certificate_status *out)
{
	const struct mosaic_certificate_use own = { .is_client = tls->is_client };
	tls_check_own(context, &tls->options.settings,
		      tls_is_self_signed(&tls->options) ? NULL : tls->uses, &own, out);
}

/* If this fails, no authority is trusted, and each dial reports that. */
static void trust_system(SSL_CTX *context)
{
	const char *file = trust_file_or_system(NULL);
	(void)SSL_CTX_set_default_verify_paths(context);
	if (file)
		(void)SSL_CTX_load_verify_file(context, file);
}

/* Returns true if the store has several versions of the certificate, such as a renewed CA. */
static bool has_versions(X509_STORE_CTX *search, const X509 *certificate)
{
	STACK_OF(X509) *all = X509_STORE_CTX_get1_certs(search, X509_get_subject_name(certificate));
	int n = sk_X509_num(all);
	sk_X509_pop_free(all, X509_free);
	return n > 1;
}

/* If the certificate file has no issuers, OpenSSL finds them among the trusted authorities, and
 * verifies their signatures, in every handshake. This function does that once. It leaves the work
 * to OpenSSL after an error, and if the right version of an issuer depends on the time. */
static void build_chain(SSL_CTX *context)
{
	STACK_OF(X509) *chain = NULL;
	SSL_CTX_get0_chain_certs(context, (void *)&chain);
	X509_STORE_CTX *search = chain ? NULL : X509_STORE_CTX_new();
	if (search && X509_STORE_CTX_init(search, SSL_CTX_get_cert_store(context),
					  SSL_CTX_get0_certificate(context), NULL) == 1) {
		(void)X509_verify_cert(search); /* an incomplete chain is sent too */
		chain = X509_STORE_CTX_get1_chain(search);
		X509_free(sk_X509_shift(chain));
		bool is_fixed = chain != NULL;
		for (int i = 0; i < sk_X509_num(chain); i++)
			is_fixed &= !has_versions(search, sk_X509_value(chain, i));
		if (is_fixed && SSL_CTX_set1_chain(context, chain) == 1)
			SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
		sk_X509_pop_free(chain, X509_free);
	}
	X509_STORE_CTX_free(search);
}

int32_t tls_credentials_load(const struct tls *tls, struct tls_credentials *out,
			     struct mosaic_error *error)
{
	const struct tls_options *options = &tls->options;
	struct tls_settings settings = options->settings;
	if (tls_is_self_signed(options))
		settings.certificate = NULL;
	SSL_CTX *context = tls_context_load(&settings, error);
	if (!context)
		return MOSAIC_E_INVAL;
	if (tls_is_self_signed(options) && !tls_use_self_signed(context)) {
		SSL_CTX_free(context);
		return tcp_error(error, MOSAIC_E_IO, 0,
				 "cannot create a self-signed TLS certificate: %s",
				 tls_take_error());
	}
	if (!settings.trust && !tls_loads_on_demand(options))
		trust_system(context);
	if (SSL_CTX_get0_certificate(context))
		build_chain(context);
	tls_enable_alpn(context);
	ERR_clear_error();
	out->context = context;
	tls_credentials_check(tls, context, &out->status);
	return 0;
}
