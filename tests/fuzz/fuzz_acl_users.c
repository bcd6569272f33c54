/* Any bytes as the body of each management operation of auth-acl. The JSON parser accepts whatever
 * jansson accepts, a failure changes nothing, and importing an export changes nothing. */
#include "../../plugins/auth-acl/tree.h"
#include "fuzz.h"
#include "plugins/acl.h"
#include <jansson.h>

static void export_to(struct acl_rig *r, struct buf *out)
{
	ASSERT(acl_rig_manage(r, (struct mosaic_management){ .operation = MOSAIC_MANAGE_EXPORT }) ==
	       0);
	buf_clear(out);
	buf_append_slice(out, buf_slice(&r->output));
}

static void compare_with_jansson(struct acl_rig *r, struct mosaic_slice text)
{
	struct acl_parser parser = { .host = &r->host.host, .error = &r->error };
	json_t *expected = json_loadb((const char *)text.ptr, text.len, JSON_DECODE_ANY, NULL);
	const struct acl_node *root = acl_parse_json(&parser, text);
	if (expected && !memchr(text.ptr, 0, text.len))
		ASSERT(root || strstr(r->error.text, "nested"));
	if (root && json_is_string(expected))
		ASSERT(strcmp(root->text, json_string_value(expected)) == 0);
	json_decref(expected);
	acl_parser_free(&parser);
}

static int32_t call(struct acl_rig *r, uint32_t operation, struct mosaic_slice body)
{
	const char *name = operation < MOSAIC_MANAGE_CREATE_ACL ? "alice" : "User:alice";
	return acl_rig_manage(r, (struct mosaic_management){
		.operation = operation, .is_super = 1, .name = slice_str(name), .resource = body,
		.body = body });
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint32_t operations[] = { MOSAIC_MANAGE_UPDATE_USER, MOSAIC_MANAGE_CREATE_ACL,
					       MOSAIC_MANAGE_DELETE_ACL, MOSAIC_MANAGE_IMPORT };
	uint8_t *copy = fuzz_copy(data, size);
	struct buf before = BUF_INIT, after = BUF_INIT;
	struct acl_rig r;
	ASSERT(acl_rig_open(&r, (struct acl_options){ 0 }) == 0);
	compare_with_jansson(&r, slice(copy, size));
	ASSERT(call(&r, MOSAIC_MANAGE_IMPORT,
		    slice_str("{\"users\":[{\"username\":\"alice\",\"policies\":[{\"entries\":"
			      "[{\"resource\":\"Topic:a\",\"actions\":[\"Pub\"]}]}]}]}")) == 0);
	for (size_t i = 0; i < ARRAY_LEN(operations); i++) {
		export_to(&r, &before);
		if (call(&r, operations[i], slice(copy, size)) == 0) {
			export_to(&r, &before);
			ASSERT(call(&r, MOSAIC_MANAGE_IMPORT, buf_slice(&before)) == 0);
		} else {
			ASSERT(r.error.text[0] != '\0');
		}
		export_to(&r, &after);
		ASSERT(slice_eq(buf_slice(&before), buf_slice(&after)));
	}
	buf_free(&before);
	buf_free(&after);
	acl_rig_close(&r);
	free(copy);
	return 0;
}
