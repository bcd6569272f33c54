/* Gives libcurl the addresses of a name cache. Its own cache forgets a name after a minute. */
#ifndef RESOLVER_CURL_NAMES_H
#define RESOLVER_CURL_NAMES_H

#include "name_cache.h"
#include <arpa/inet.h>
#include <curl/curl.h>
#include <stdbool.h>
#include <stdio.h>

/* Keeps the host of `url` resolved. Returns a value for CURLOPT_RESOLVE, which the caller frees, or
 * NULL if libcurl must resolve the host itself. */
static inline struct curl_slist *curl_names_get(struct name_cache *cache, const char *url)
{
	char *host = NULL, *port = NULL, entry[300 + NAME_ADDRESSES_MAX * (INET6_ADDRSTRLEN + 3)];
	struct name_result found = { 0 };
	struct in_addr literal;
	CURLU *parts = curl_url();
	if (parts && curl_url_set(parts, CURLUPART_URL, url, CURLU_GUESS_SCHEME) == CURLUE_OK &&
	    curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
	    curl_url_get(parts, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK &&
	    host[0] != '[' && inet_pton(AF_INET, host, &literal) != 1)
		name_cache_get(cache, host, NAME_REFRESH_MS, &found);
	size_t len = found.n > 0 ? (size_t)sprintf(entry, "+%.255s:%.5s", host, port) : 0;
	for (uint32_t i = 0; i < found.n; i++) {
		const union name_address *a = &found.addresses[i];
		bool is_v4 = a->any.sa_family == AF_INET;
		char ip[INET6_ADDRSTRLEN] = "";
		const void *bytes = is_v4 ? (const void *)&a->v4.sin_addr : &a->v6.sin6_addr;
		inet_ntop(a->any.sa_family, bytes, ip, sizeof(ip));
		len += (size_t)sprintf(entry + len, is_v4 ? "%c%s" : "%c[%s]", i ? ',' : ':', ip);
	}
	curl_free(host);
	curl_free(port);
	curl_url_cleanup(parts);
	return len > 0 ? curl_slist_append(NULL, entry) : NULL;
}

/* Makes a transfer use `addresses`, which may be NULL and must outlive the handle. */
static inline void curl_names_use(CURL *curl, struct curl_slist *addresses)
{
	curl_easy_setopt(curl, CURLOPT_RESOLVE, addresses);
#if CURL_AT_LEAST_VERSION(7, 87, 0)
	/* Otherwise, ending the transfer would wait for libcurl's own lookup. */
	curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L);
#endif
}

#endif
