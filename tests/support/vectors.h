/* Reads the frames and stores in tests/vectors, which were captured from Apache RocketMQ. */
#ifndef SUPPORT_VECTORS_H
#define SUPPORT_VECTORS_H

#include "base/slice.h"
#include <jansson.h>

/* Returns the content of NAME.json.gz, which the caller owns. Fails the test if it is missing. */
json_t *vectors_load(const char *name);
struct mosaic_slice json_slice(const json_t *text);
/* The bytes of a hex text in memory of their exact size, so that a sanitizer sees any step beyond.
 * NULL: it is none. */
uint8_t *hex_bytes(struct mosaic_slice hex, size_t *len);

/* a store: { "files": [{ "path", "size", "chunks": [{ "offset", "hex" }] or "utf8" }] } */

/* Loads the vector store/NAME. */
json_t *vectors_store(const char *name);
/* Makes the file below a folder, and those that lead to it. */
void vectors_unpack_file(const char *dir, const json_t *file);
void vectors_unpack(const char *dir, const json_t *store);
/* The first `size` bytes of the file. */
uint8_t *vectors_content(const json_t *file, size_t size);

#endif
