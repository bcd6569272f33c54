/* Reports the certificates of a server that have expired or will soon. */
#include "admin/doctor_priv.h"
#include <inttypes.h>
#include <time.h>

#define CERTIFICATE_NOTICE_HOURS INT64_C(168)

static void check_certificate(struct doctor *d, const char *name, const char *address,
			      const char *listener, int64_t expiry_s)
{
	int64_t now_s = time(NULL);
	if (expiry_s <= 0 || expiry_s - now_s > CERTIFICATE_NOTICE_HOURS * 3600)
		return;
	if (expiry_s <= now_s)
		doctor_report(d, SEVERITY_CRITICAL, "certificate_expires/past", name,
			      "The TLS certificate of %s has expired, so clients that verify the "
			      "certificate cannot connect. Replace the certificate and key files, "
			      "then reload.", listener);
	else
		doctor_report(d, SEVERITY_WARNING, "certificate_expires", name,
			      "The TLS certificate of %s expires in less than %" PRId64 " h. "
			      "Replace the certificate and key files, then reload.",
			      listener, (expiry_s - now_s) / 3600 + 1);
	doctor_fix_on(d, address, WORDS("systemctl", "reload", "mosaic"));
}

void doctor_check_certificates(struct doctor *d, const char *subject, const char *address,
			       const json_t *values)
{
	int64_t expiry_s = json_get_i64(values, "mosaicCertificateExpirySeconds", 0);
	int64_t http_expiry_s = json_get_i64(values, "mosaicHttpCertificateExpirySeconds", 0);
	char listener[ADMIN_ADDRESS_BYTES + 32];
	(void)snprintf(listener, sizeof(listener), "%s (http.certificate)", address);
	check_certificate(d, subject, address, address, expiry_s);
	if (http_expiry_s != expiry_s) /* usually, all listeners share one certificate */
		check_certificate(d, subject, address, listener, http_expiry_s);
}
