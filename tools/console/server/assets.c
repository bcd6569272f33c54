#include "console/server/assets.h"
#include "console/server/embedded.h"

/* With Trusted Types, the browser refuses every assignment of text to innerHTML and the like. */
#define POLICY                                                                                    \
	"default-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'; "       \
	"object-src 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

static const char *content_type_of(const char *path)
{
	static const char *const types[][2] = { { ".html", "text/html; charset=utf-8" },
						{ ".js", "text/javascript; charset=utf-8" },
						{ ".css", "text/css; charset=utf-8" },
						{ ".svg", "image/svg+xml" } };
	const char *suffix = strrchr(path, '.');
	for (size_t i = 0; suffix && i < ARRAY_LEN(types); i++)
		if (strcmp(suffix, types[i][0]) == 0)
			return types[i][1];
	return NULL;
}

void assets_serve(const char *path, struct http_response *response)
{
	const char *name = path[0] == '\0' ? "index.html" : path;
	for (const struct embedded_file *file = console_files; file->path; file++) {
		if (strcmp(file->path, name) != 0)
			continue;
		response->content_type = content_type_of(name);
		response->static_body = slice(file->bytes, file->size);
		http_add_header(response, "Content-Security-Policy", POLICY);
		return;
	}
	http_set_text(response, 404, "This path does not exist. The console is at /.");
}
