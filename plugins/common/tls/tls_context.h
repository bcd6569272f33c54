/* Builds an OpenSSL context from a plugin's options. These functions may run on any thread, and may
 * block on files. */
#ifndef TLS_CONTEXT_H
#define TLS_CONTEXT_H

#include <mosaic/draft/certificates.h>
#include <mosaic/plugin.h>
#include <openssl/ssl.h>
#include <stdbool.h>

enum tls_min_version { TLS_MIN_1_2_OR_SYSTEM, TLS_MIN_1_2, TLS_MIN_1_3 };

struct tls_settings {
	const char *certificate, *key, *trust; /* paths; each may be NULL */
	const char *ciphers, *cipher_suites;   /* NULL: OpenSSL's defaults */
	uint32_t min_version;                  /* enum tls_min_version */
	const char *key_password;              /* may be NULL */
};

/* The options for the protocol version and the ciphers. `at` is the offset of the settings. */
#define TLS_POLICY_ROWS(at)                                                                        \
	{ "minVersion", MOSAIC_T_CHOICE, 0, (at) + offsetof(struct tls_settings, min_version),     \
	  "TLSv1.2+system", NULL, NULL, "TLSv1.2+system|TLSv1.2|TLSv1.3",                          \
	  "Oldest TLS version that a peer may use. The default is TLS 1.2, or the minimum in "     \
	  "the system's OpenSSL configuration if that is higher" },                                \
	{ "ciphers", MOSAIC_T_STRING, 0, (at) + offsetof(struct tls_settings, ciphers), NULL,      \
	  NULL, NULL, NULL,                                                                        \
	  "Cipher suites for TLS 1.2, as an OpenSSL cipher list such as "                          \
	  "\"ECDHE+AESGCM:ECDHE+CHACHA20\". If unset, OpenSSL's defaults apply" },                 \
	{ "cipherSuites", MOSAIC_T_STRING, 0, (at) + offsetof(struct tls_settings, cipher_suites), \
	  NULL, NULL, NULL, NULL,                                                                  \
	  "Cipher suites for TLS 1.3, separated by colons. If unset, OpenSSL's defaults apply" }

/* Returns a new context with the versions and ciphers of the settings, and with the files that the
 * settings name. Returns NULL with an error that names the option and the file. */
SSL_CTX *tls_context_load(const struct tls_settings *settings, struct mosaic_error *error);
/* Copies the certificate's common name. Leaves `out` unchanged if there are none or several, or if
 * the name does not fit: a shortened name could be someone else's. */
void tls_common_name(const X509 *certificate, char *out, size_t size);
/* Returns true if `name` is in the list, whose items are separated by commas. */
bool tls_is_listed(const char *list, const char *name);
/* Returns the length of a host name without a trailing dot, which certificates and SNI lack. */
size_t tls_host_length(const char *host);
/* Checks the context's own certificate for the use `own`, and for each use that `server` lists for
 * the same file. If `server` is NULL, finds only the expiry. */
void tls_check_own(SSL_CTX *context, const struct tls_settings *settings,
		   const struct mosaic_ext_certificates *server,
		   const struct mosaic_certificate_use *own, struct mosaic_certificate_status *out);
/* Returns the text of the calling thread's oldest OpenSSL error, and clears all of its errors. */
const char *tls_take_error(void);

#endif
