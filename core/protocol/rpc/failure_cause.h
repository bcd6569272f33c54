/*
 * Classifies the failures of a transport. Transports before interface 1.4 report the cause only in
 * a text, which no other file interprets.
 */
#ifndef RPC_FAILURE_CAUSE_H
#define RPC_FAILURE_CAUSE_H

#include <mosaic/transport.h>
#include <stdbool.h>
#include <string.h>

static inline bool is_tls_failure_text(const char *text)
{
	return strstr(text, "TLS ") || strstr(text, "certificate ");
}

/* Returns why the attempt to connect has failed. */
static inline enum mosaic_connect_cause failure_cause(const struct mosaic_connect *attempt)
{
	const char *text = attempt->error->text;
	if (attempt->cause == MOSAIC_CAUSE_REFUSED || attempt->cause == MOSAIC_CAUSE_REJECTED)
		return attempt->cause;
	if (attempt->cause != MOSAIC_CAUSE_UNREPORTED)
		return MOSAIC_CAUSE_UNKNOWN;
	if (strstr(text, "connection refused"))
		return MOSAIC_CAUSE_REFUSED;
	return is_tls_failure_text(text) ? MOSAIC_CAUSE_REJECTED : MOSAIC_CAUSE_UNKNOWN;
}

/* Returns the status of closed() as interface 1.4 defines it. Earlier transports report both an
 * HTTP/2 client and a TLS failure as E_CORRUPT. */
static inline int32_t close_status_of(int32_t status, const char *why)
{
	if (status != MOSAIC_E_CORRUPT || !why)
		return status;
	if (strstr(why, "HTTP/2"))
		return MOSAIC_E_UNSUPPORTED;
	return is_tls_failure_text(why) ? MOSAIC_E_DENIED : status;
}

#endif
