#include "http/http.h"
#include "base/mem.h"
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

const char *http_header(const struct http_request *request, const char *name)
{
	for (uint32_t i = 0; i < request->n_headers; i++)
		if (strcasecmp(request->headers[i].name, name) == 0)
			return request->headers[i].value;
	return NULL;
}

const char *http_parameter(const struct http_request *request, const char *name)
{
	for (uint32_t i = 0; i < request->n_parameters; i++)
		if (strcmp(request->parameters[i].name, name) == 0)
			return request->parameters[i].value;
	return NULL;
}

void http_add_header(struct http_response *response, const char *name, const char *value)
{
	ASSERT(response->n_headers < HTTP_RESPONSE_HEADERS_MAX);
	char **header = response->headers[response->n_headers++];
	header[0] = mem_strdup(name);
	header[1] = mem_strdup(value);
	/* A line break would let the value add headers of its own. */
	for (char *at = header[1]; *at; at++)
		if ((unsigned char)*at < ' ')
			*at = ' ';
}

void http_set_text(struct http_response *response, uint32_t status, const char *format, ...)
{
	char line[1024];
	va_list args;
	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	response->status = status;
	response->content_type = NULL;
	response->static_body = slice(NULL, 0);
	buf_clear(&response->body);
	buf_printf(&response->body, "%s\n", line);
}

void http_response_free(struct http_response *response)
{
	buf_free(&response->body);
	for (uint32_t i = 0; i < response->n_headers; i++) {
		free(response->headers[i][0]);
		free(response->headers[i][1]);
	}
	response->n_headers = 0;
}
