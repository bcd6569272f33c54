#include "lite_pop/lite_settings.h"
#include "base/num.h"

#define CLIENT_QUOTA_DEFAULT 2000

/* Searches the compact JSON of the group, because parsing it for each pop would cost too much. The
 * pointer of the result is NULL if the group lacks the attribute. */
static struct mosaic_slice attribute_of(const struct group *group, const char *name)
{
	size_t len = strlen(name);
	for (const char *at = group->extra; at && (at = strstr(at, name)); at += len)
		if (at[-1] == '"' && strncmp(at + len, "\":\"", 3) == 0)
			return slice(at + len + 3, strcspn(at + len + 3, "\""));
	return slice(NULL, 0);
}

bool lite_settings_is_wildcard(const struct group *group)
{
	return attribute_of(group, "lite.sub.wildcard").ptr != NULL;
}

struct mosaic_slice lite_settings_parent(const struct group *group)
{
	struct mosaic_slice parent = attribute_of(group, "lite.bind.topic");
	return parent.ptr ? parent : slice_str("");
}

static bool is_true(const struct group *group, const char *name)
{
	return num_parse_bool(attribute_of(group, name));
}

struct lite_settings lite_settings_of(const struct group *group)
{
	struct mosaic_slice quota = attribute_of(group, "lite.sub.client.quota");
	struct mosaic_slice model = attribute_of(group, "lite.sub.model");
	struct lite_settings s = {
		.parent = lite_settings_parent(group),
		.is_exclusive = model.ptr && slice_is(model, "Exclusive"),
		.is_wildcard = lite_settings_is_wildcard(group),
		.rewinds_on_takeover = is_true(group, "lite.sub.reset.offset.exclusive"),
		.rewinds_on_unsubscribe = is_true(group, "lite.sub.reset.offset.unsubscribe"),
	};
	if (!quota.ptr || num_parse_i64(quota, &s.client_quota) != 0)
		s.client_quota = CLIENT_QUOTA_DEFAULT;
	return s;
}
