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
	tls_enable_alpn(context);
	ERR_clear_error();
	out->context = context;
	tls_credentials_check(tls, context, &out->status);
	return 0;
}
