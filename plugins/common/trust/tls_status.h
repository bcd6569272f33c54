/* Acts on the status of a listener's own certificate, in the same way for all listeners. */
#ifndef TRUST_TLS_STATUS_H
#define TRUST_TLS_STATUS_H

#include <mosaic/draft/certificates.h>
#include <mosaic/ext/metrics.h>
#include <stdbool.h>
#include <stdio.h>
#include <time.h>

#define TLS_EXPIRY_NOTICE_S (INT64_C(7) * 24 * 3600)
#define TLS_WARNING_PERIOD_S 3600

/* Notes one certificate of the chain. Its name must not split a log field or a sample's line. */
static inline void tls_status_add(struct mosaic_certificate_status *s, int64_t expiry_s,
				  const char *name)
{
	if (s->expiry_s != 0 && s->expiry_s <= expiry_s)
		return;
	s->expiry_s = expiry_s;
	(void)snprintf(s->expiring, sizeof(s->expiring), "%s", name[0] ? name : "(unnamed)");
	for (char *at = s->expiring; *at; at++)
		if ((uint8_t)*at <= ' ' || *at == '"' || *at == '\\')
			*at = '_';
}

/* Returns true if an issuer in a certificate file counts although the clients' authorities are
 * unknown. The direct issuer has the depth 1. A higher one that had expired when the certificate
 * was issued is a leftover, such as a cross-signed copy of a root that clients trust directly. */
static inline bool tls_issuer_counts(int depth, int64_t expiry_s, int64_t issued_s)
{
	return depth <= 1 || expiry_s >= issued_s;
}

static inline bool tls_status_works(const struct mosaic_certificate_status *s)
{
	return s->problem[0] == '\0' && (s->expiry_s == 0 || s->expiry_s > time(NULL));
}

/* Returns false, and sets `error`, if a reload would replace a working certificate by one that
 * peers refuse. Open connections would hide that until the next failover. */
static inline bool tls_status_may_replace(const struct mosaic_certificate_status *current,
					  const struct mosaic_certificate_status *next,
					  struct mosaic_error *error)
{
	if (tls_status_works(next) || !tls_status_works(current))
		return true;
	error->code = MOSAIC_E_INVAL;
	(void)snprintf(error->text, sizeof(error->text), "peers would refuse the certificate: %s",
		       next->problem[0] ? next->problem : "it or an issuer has expired");
	return false;
}

/* Logs the warnings that apply, unless *next_s is in the future. 0 makes them due. */
static inline void tls_status_warn(const struct mosaic_certificate_status *s,
				   const struct mosaic_host *host, int64_t *next_s)
{
	const time_t expiry = s->expiry_s, now = time(NULL);
	bool expires = expiry != 0 && expiry - now <= TLS_EXPIRY_NOTICE_S;
	char text[400], date[32] = "";
	struct tm utc;
	if (now < *next_s || (!expires && s->problem[0] == '\0'))
		return;
	*next_s = now + TLS_WARNING_PERIOD_S;
	if (gmtime_r(&expiry, &utc))
		(void)strftime(date, sizeof(date), "%Y-%m-%dT%H:%M:%SZ", &utc);
	(void)snprintf(text, sizeof(text),
		       "expires=%s certificate=%s text=\"the TLS certificate %s: replace the "
		       "certificate file\"", date, s->expiring,
		       expiry > now ? "expires within seven days" : "has expired");
	if (expires)
		host->log(host, MOSAIC_LOG_WARN, "tls_certificate_expires", text);
	(void)snprintf(text, sizeof(text), "text=\"peers will refuse the TLS certificate: %s\"",
		       s->problem);
	if (s->problem[0] != '\0')
		host->log(host, MOSAIC_LOG_WARN, "tls_certificate_unfit", text);
}

static inline void tls_status_collect(const struct mosaic_certificate_status *s,
				      struct mosaic_metric_sink *sink)
{
	const struct mosaic_metric expiry = {
		sizeof(expiry), MOSAIC_METRIC_GAUGE, MOSAIC_CERTIFICATE_EXPIRY_METRIC,
		"Time at which the first certificate of the TLS chain expires", NULL, NULL,
		(double)s->expiry_s
	};
	const struct mosaic_metric chain = {
		sizeof(chain), MOSAIC_METRIC_GAUGE, MOSAIC_CERTIFICATE_CHAIN_METRIC,
		"Earliest expiry in the TLS chain, with the name of that certificate",
		"certificate", s->expiring, (double)s->expiry_s
	};
	const struct mosaic_metric unfit = {
		sizeof(unfit), MOSAIC_METRIC_GAUGE, MOSAIC_CERTIFICATE_UNFIT_METRIC,
		"1 if peers will refuse the TLS certificate", "problem", s->problem, 1
	};
	if (s->expiry_s != 0) {
		(void)sink->add(sink, &expiry);
		(void)sink->add(sink, &chain);
	}
	if (s->problem[0] != '\0')
		(void)sink->add(sink, &unfit);
}

#endif
