#include "base/last_words.h"
#include "base/compiler.h"
#include "base/num.h"
#include <stdlib.h>
#include <unistd.h>

static void put(struct last_words *w, const char *bytes, size_t len)
{
	size_t room = sizeof(w->line) - 1 - w->len; /* one byte is the line's end */
	if (len > room)
		len = room;
	memcpy(w->line + w->len, bytes, len);
	w->len += (uint32_t)len;
}

static void put_text(struct last_words *w, const char *text)
{
	put(w, text, strlen(text));
}

static void put_key(struct last_words *w, const char *key)
{
	put_text(w, " ");
	put_text(w, key);
	put_text(w, "=");
}

static void put_number(struct last_words *w, int64_t value)
{
	char digits[20];
	put(w, digits, num_format_i64((uint8_t *)digits, value));
}

void last_words_begin(struct last_words *w, const char *object)
{
	w->len = 0;
	put_text(w, "mosaic: at work: ");
	put_text(w, object);
}

/* It may be a client's: one line stays one line. */
void last_words_text(struct last_words *w, const char *key, struct mosaic_slice value)
{
	put_key(w, key);
	for (size_t i = 0; i < value.len; i++) {
		char c = (char)value.ptr[i];
		put(w, c > ' ' && c < 0x7f ? &c : "?", 1);
	}
}

void last_words_number(struct last_words *w, const char *key, int64_t value)
{
	put_key(w, key);
	put_number(w, value);
}

void last_words_end(struct last_words *w)
{
	w->line[w->len++] = '\n';
	(void)!write(STDERR_FILENO, w->line, w->len);
}

_Noreturn void assert_failed(const char *expression, const char *file, int line)
{
	struct last_words w = { .len = 0 };
	put_text(&w, "mosaic: assertion failed: ");
	put_text(&w, expression);
	put_text(&w, " at ");
	put_text(&w, file);
	put_text(&w, ":");
	put_number(&w, line);
	last_words_end(&w);
	last_words_tell();
	abort();
}
