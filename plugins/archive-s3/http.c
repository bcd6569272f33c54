#include "http.h"

#include "../common/resolver/curl_names.h"
#include "../common/trust/system_trust.h"
#include "response.h"
#include <stdio.h>

#define SLOW_BYTES_PER_S 1024L

static bool set_trust(CURL *curl, const char *trust)
{
	/* libcurl would also trust the system's directory of authorities. */
	curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
	curl_easy_setopt(curl, CURLOPT_PROXY_CAPATH, NULL);
	return curl_easy_setopt(curl, CURLOPT_CAINFO, trust) == CURLE_OK &&
	       curl_easy_setopt(curl, CURLOPT_PROXY_CAINFO, trust) == CURLE_OK;
}

CURL *s3_http_create(const struct s3_options *o, char error[CURL_ERROR_SIZE])
{
	long timeout_s = (long)(o->timeout_ns / 1000000000);
	const char *trust = trust_file_or_system(o->trust);
	CURL *curl = curl_easy_init();
	if (!curl)
		return NULL;
	curl_names_use(curl, NULL);
	curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, error);
	curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, timeout_s);
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, SLOW_BYTES_PER_S);
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, timeout_s);
#if CURL_AT_LEAST_VERSION(7, 87, 0)
	/* By default, libcurl ignores a changed trust file for 24 hours. */
	curl_easy_setopt(curl, CURLOPT_CA_CACHE_TIMEOUT, 2L);
#endif
	/* The empty strings override the proxy variables of the environment. */
	if ((!trust || set_trust(curl, trust)) &&
	    curl_easy_setopt(curl, CURLOPT_PROXY, o->proxy ? o->proxy : "") == CURLE_OK &&
	    curl_easy_setopt(curl, CURLOPT_NOPROXY, "") == CURLE_OK)
		return curl;
	curl_easy_cleanup(curl);
	return NULL;
}

void s3_add_text(struct bytes *out, const char *text)
{
	bytes_add(out, text, strlen(text));
}

void s3_add_encoded(struct bytes *out, const char *text)
{
	for (char code[4]; *text; text++) {
		snprintf(code, sizeof(code), "%%%02X", (unsigned char)*text);
		if (*text != '/' && s3_is_plain((struct mosaic_slice){ (const uint8_t *)text, 1 }))
			bytes_add(out, text, 1);
		else
			s3_add_text(out, code);
	}
}
