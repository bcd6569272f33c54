/*
 * Reads plain_acl.yml of ACL 1.0. An admin becomes a super user. A named permission becomes a
 * Custom entry, and a default permission becomes a Default entry. The address lists, which allow
 * requests without a signature in Apache RocketMQ, only cause a warning.
 */
#include "read.h"
#include <string.h>

#define WARNINGS_MAX 10 /* of one file */

#define ACCOUNT_KEYS                                                                               \
	"accessKey|secretKey|whiteRemoteAddress|admin|defaultTopicPerm|defaultGroupPerm|"          \
	"topicPerms|groupPerms"
enum {
	ACCESS_KEY, SECRET_KEY, ADDRESS, ADMIN, DEFAULT_TOPIC, DEFAULT_GROUP, TOPICS, GROUPS, N_KEYS
};

struct acl_plain {
	struct acl_parser *parser;
	uint32_t n_warnings;
};

static void warn(struct acl_plain *plain, const struct acl_node *node, const char *text)
{
	if (plain->n_warnings++ < WARNINGS_MAX)
		acl_warn(plain->parser, node->at.line, text);
}

static struct mosaic_slice trim(const char *start, size_t len)
{
	for (; len > 0 && (*start == ' ' || *start == '\t'); len--)
		start++;
	while (len > 0 && (start[len - 1] == ' ' || start[len - 1] == '\t'))
		len--;
	return (struct mosaic_slice){ (const uint8_t *)start, len };
}

/* Parses DENY, or PUB and SUB joined by "|". */
static bool parse_permission(const char *text, struct acl_entry *entry)
{
	for (bool is_first = true;; is_first = false) {
		size_t len = strcspn(text, "|");
		struct mosaic_slice word = trim(text, len);
		int index = acl_word_index("PUB|SUB|DENY", (const char *)word.ptr, word.len);
		if (index < 0 || (entry->actions & 1u << index))
			return false;
		entry->denies = index == 2;
		entry->actions |= entry->denies ? ACL_ACTION_ALL : 1u << index;
		if (entry->denies || text[len] == '\0')
			return text[len] == '\0' && (is_first || !entry->denies);
		text += len + 1;
	}
}

static bool add_entry(struct acl_parser *p, const struct acl_node *node, const char *permission,
		      struct acl_entry entry, struct acl_user *draft)
{
	if (!permission || !parse_permission(permission, &entry))
		return acl_fail(p, node->at, "a permission must be \"DENY\", \"PUB\", \"SUB\" or "
					     "\"PUB|SUB\"");
	entry.line = node->at.line;
	draft->entries[draft->n_entries++] = entry;
	return true;
}

static bool read_default(struct acl_parser *p, const struct acl_node *member, uint8_t type,
			 struct acl_user *draft)
{
	struct acl_entry entry = { .pattern = { type, true, acl_slice("") },
				   .policy = ACL_DEFAULT };
	return !member || add_entry(p, member, member->text, entry, draft);
}

static bool read_named(struct acl_plain *plain, const struct acl_node *list, uint8_t type,
		       struct acl_user *draft)
{
	struct acl_parser *p = plain->parser;
	for (const struct acl_node *item = list ? list->children : NULL; item; item = item->next) {
		const char *text = item->text ? item->text : "";
		const char *equals = memchr(text, '=', strnlen(text, ACL_RESOURCE_MAX + 1));
		struct mosaic_slice name = trim(text, equals ? (size_t)(equals - text) : 0);
		if (!equals || name.len == 0 || !acl_is_printable(name, ACL_RESOURCE_MAX) ||
		    strnlen(equals, 64) == 64)
			return acl_fail(p, item->at, "an item of \"%s\" must have the form "
					"NAME=PERMISSION, such as Orders=PUB|SUB", list->key);
		struct acl_entry entry = { .pattern = { type, false, name },
					   .is_exhaustive = true };
		if (memchr(name.ptr, '*', name.len))
			warn(plain, item, "this permission is ignored, because ACL 1.0 does not "
					  "support \"*\" in names");
		else if (!add_entry(p, item, equals + 1, entry, draft))
			return false;
	}
	return true;
}

/* If a name is listed twice, Apache RocketMQ uses the later permission. */
static void reverse_entries(struct acl_user *draft)
{
	for (uint32_t i = 0; i < draft->n_entries / 2; i++) {
		struct acl_entry first = draft->entries[i];
		draft->entries[i] = draft->entries[draft->n_entries - 1 - i];
		draft->entries[draft->n_entries - 1 - i] = first;
	}
}

static bool read_permissions(struct acl_plain *plain, const struct acl_node **m,
			     struct acl_user *draft)
{
	struct acl_parser *p = plain->parser;
	size_t count = 2;
	for (int key = TOPICS; key <= GROUPS; key++) {
		if (!acl_expect(p, m[key], ACL_ARRAY))
			return false;
		count += m[key] ? m[key]->n_children : 0;
	}
	if (count > ACL_ENTRIES_MAX + 2)
		return acl_fail(p, m[ACCESS_KEY]->at, "an account has more than %d permissions",
				ACL_ENTRIES_MAX);
	draft->entries = acl_parser_alloc(p, count * sizeof(*draft->entries));
	if (!draft->entries || !read_default(p, m[DEFAULT_TOPIC], MOSAIC_RESOURCE_TOPIC, draft) ||
	    !read_default(p, m[DEFAULT_GROUP], MOSAIC_RESOURCE_GROUP, draft) ||
	    !read_named(plain, m[TOPICS], MOSAIC_RESOURCE_TOPIC, draft) ||
	    !read_named(plain, m[GROUPS], MOSAIC_RESOURCE_GROUP, draft))
		return false;
	reverse_entries(draft);
	return true;
}

static bool has_content(const struct acl_node *member)
{
	return member && (member->n_children > 0 || (member->text && member->text[0]));
}

static bool read_account(struct acl_plain *plain, const struct acl_node *object,
			 struct acl_table *table)
{
	struct acl_parser *p = plain->parser;
	const struct acl_node *m[N_KEYS] = { NULL };
	struct acl_user draft = { 0 };
	int admin = 0;
	if (!acl_members(p, object, "an account", ACCOUNT_KEYS, m))
		return false;
	if (!m[ACCESS_KEY] || !m[SECRET_KEY])
		return acl_fail(p, object->at, "an account needs \"accessKey\" and \"secretKey\"");
	if (!acl_read_name(p, m[ACCESS_KEY], &draft) ||
	    !acl_read_secret(p, m[SECRET_KEY], &draft) ||
	    !acl_choice(p, m[ADMIN], "false|true|no|yes|off|on", &admin) ||
	    !read_permissions(plain, m, &draft))
		return false;
	draft.is_super = admin % 2 == 1;
	if (has_content(m[ADDRESS]))
		warn(plain, m[ADDRESS], "\"whiteRemoteAddress\" is ignored; clients at these "
					"addresses must also sign their requests");
	return acl_define(p, object->at, &draft, table);
}

bool acl_read_plain(struct acl_parser *p, struct mosaic_slice text, struct acl_table *table)
{
	struct acl_plain plain = { p, 0 };
	const struct acl_node *root = acl_parse_yaml(p, text), *m[3] = { NULL };
	if (!root || !acl_members(p, root, "the top level",
				  "accounts|globalWhiteRemoteAddresses|dataVersion", m) ||
	    !acl_expect(p, m[0], ACL_ARRAY))
		return false;
	if (has_content(m[1]))
		warn(&plain, m[1], "\"globalWhiteRemoteAddresses\" is ignored; clients at these "
				   "addresses also need credentials");
	for (const struct acl_node *item = m[0] ? m[0]->children : NULL; item; item = item->next)
		if (!read_account(&plain, item, table))
			return false;
	return true;
}
