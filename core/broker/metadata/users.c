#include "metadata/users.h"
#include "base/base64.h"
#include "base/err.h"

#define DOCUMENT_KEY "document"

static void store(struct users *u, struct mosaic_slice exported)
{
	buf_clear(&u->exported);
	buf_append_slice(&u->exported, exported);
	u->hash = exported.len > 0 ? (int64_t)hash_bytes(exported.ptr, exported.len) : 0;
	if (u->changed)
		u->changed(u->watcher);
}

static void note_change(struct users *u)
{
	changes_note(u->modes->changes, (struct table_change){ .kind = CHANGE_USERS });
	if (u->document)
		document_changed(u->document);
	document_changed(u->modes->document);
}

void users_set(struct users *u, struct mosaic_slice exported)
{
	store(u, exported);
	note_change(u);
}

/* Returns 1 if the users have changed, 0 if not, or MOSAIC_E_CORRUPT. */
static int replace(struct users *u, const json_t *value)
{
	struct mosaic_slice text = json_get_str(value, DOCUMENT_KEY);
	struct buf exported = BUF_INIT;
	int rc = (value && !text.ptr) || !base64_decode(text, &exported)
			 ? MOSAIC_E_CORRUPT
			 : !slice_eq(buf_slice(&exported), buf_slice(&u->exported));
	if (rc == 1)
		store(u, buf_slice(&exported));
	if (rc == 1 && u->replaced)
		u->replaced(u->ctx, buf_slice(&u->exported));
	buf_free(&exported);
	return rc;
}

void users_take(struct users *u, const json_t *value)
{
	if (replace(u, value) == 1)
		note_change(u);
}

void users_carry_in(void *table, void *previous)
{
	struct users *u = table, *old = previous;
	store(u, buf_slice(&old->exported));
	if (u->replaced)
		u->replaced(u->ctx, buf_slice(&u->exported));
}

void users_write(const struct users *u, struct json_writer *w)
{
	struct buf text = BUF_INIT;
	base64_encode(buf_slice(&u->exported), &text);
	jw_object(w);
	jw_put_cstr(w, DOCUMENT_KEY, buf_cstr(&text));
	jw_object_end(w);
	buf_free(&text);
}

/* The parser's error is not passed on, because it could quote a secret. */
static int load(void *table, struct mosaic_slice text, struct mosaic_error *err)
{
	json_t *root = json_read(text, NULL);
	int rc = root ? replace(table, root) : MOSAIC_E_CORRUPT;
	json_decref(root);
	return rc >= 0 ? 0 : err_set(err, rc, "the file is not a valid list of access control "
					      "users");
}

static void save(void *table, struct buf *out)
{
	struct json_writer w;
	jw_init(&w, out);
	users_write(table, &w);
}

/* The suffix makes the store restrict the file to its owner. */
const struct document_row users_document = {
	DOCUMENT_NAMES("config/mosaicUsers.secret"),
	.load = load,
	.save = save,
};
