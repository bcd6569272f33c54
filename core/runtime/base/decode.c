#include "base/decode.h"
#include "base/utf8.h"
#include <string.h>

static uint32_t unit_at(const struct decoder *d, const uint8_t *p)
{
	return d->form == DECODE_UTF16_LE ? (uint32_t)p[0] | (uint32_t)p[1] << 8
					  : (uint32_t)p[1] | (uint32_t)p[0] << 8;
}

static const char *take_utf16(struct decoder *d, struct mosaic_slice in, bool is_end,
			      struct buf *out)
{
	size_t at = 0;
	while (in.len - at >= 2) {
		uint32_t c = unit_at(d, in.ptr + at);
		bool is_pair = c >= 0xd800 && c < 0xdc00;
		if (is_pair && in.len - at < 4)
			break;
		uint32_t low = is_pair ? unit_at(d, in.ptr + at + 2) : 0;
		if ((c >= 0xdc00 && c < 0xe000) || (is_pair && (low < 0xdc00 || low >= 0xe000)))
			return "the file starts as UTF-16 but contains invalid UTF-16: save it as "
			       "UTF-8";
		c = is_pair ? 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00) : c;
		out->len += utf8_put(buf_room(out, 4), c);
		at += is_pair ? 4 : 2;
	}
	d->n_held = in.len - at;
	if (d->n_held > 0)
		memcpy(d->held, in.ptr + at, d->n_held);
	return is_end && d->n_held > 0 ? "the file is UTF-16 and ends in the middle of a "
					 "character" : NULL;
}

static bool begins_with(struct mosaic_slice in, const char *mark, size_t len)
{
	return in.len >= len && memcmp(in.ptr, mark, len) == 0;
}

/* More bytes may make a mark of these. */
static bool may_be_mark(struct mosaic_slice in)
{
	static const char *const marks[] = { "\xef\xbb\xbf", "\xff\xfe\x01\x01", "\xfe\xff" };
	for (size_t i = 0; i < 3; i++)
		if (in.len < strlen(marks[i]) &&
		    memcmp(in.ptr, marks[i], in.len < 2 ? in.len : 2) == 0)
			return true;
	return false;
}

/* What the first bytes say; *in goes on behind a mark. */
static const char *begin(struct decoder *d, struct mosaic_slice *in)
{
	size_t mark = 2;
	if (begins_with(*in, "\xff\xfe\0\0", 4) || begins_with(*in, "\0\0\xfe\xff", 4))
		return "the file is UTF-32: save it as UTF-8";
	if (begins_with(*in, "\xff\xfe", 2)) {
		d->form = DECODE_UTF16_LE;
	} else if (begins_with(*in, "\xfe\xff", 2)) {
		d->form = DECODE_UTF16_BE;
	} else {
		d->form = DECODE_BYTES;
		mark = begins_with(*in, "\xef\xbb\xbf", 3) ? 3 : 0;
		const uint8_t *p = in->ptr;
		if (in->len >= 4 && !p[0] != !p[1] && !p[0] == !p[2] && !p[1] == !p[3])
			return "the file looks like UTF-16 without a byte-order mark: save it as "
			       "UTF-8";
	}
	*in = slice(in->ptr + mark, in->len - mark);
	return NULL;
}

const char *decoder_feed(struct decoder *d, struct mosaic_slice bytes, bool is_end,
			 struct buf *out)
{
	struct buf joined = BUF_INIT;
	struct mosaic_slice in = bytes;
	const char *fault = NULL;
	if (d->n_held > 0) {
		buf_append(&joined, d->held, d->n_held);
		buf_append_slice(&joined, bytes);
		in = buf_slice(&joined);
		d->n_held = 0;
	}
	if (d->form == DECODE_BEGIN && in.len > 0) {
		if (!is_end && may_be_mark(in)) {
			d->n_held = in.len;
			memcpy(d->held, in.ptr, in.len);
			in.len = 0;
		} else {
			fault = begin(d, &in);
		}
	}
	if (!fault && d->form == DECODE_BYTES)
		buf_append_slice(out, in);
	else if (!fault && d->form != DECODE_BEGIN)
		fault = take_utf16(d, in, is_end, out);
	buf_free(&joined);
	return fault;
}
