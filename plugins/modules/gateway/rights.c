#include "gateway/rights.h"

/* A session without a user is admitted by its address, which each master checks itself. */
static bool has_right(const struct session *s, enum peer_right right, struct mosaic_slice name)
{
	struct access *access = s->client->port->broker.access;
	const struct access_user user = { s->user, s->fingerprint, &s->client->address };
	return !access || s->user[0] == '\0' || access_user_has_right(access, &user, right, name);
}

bool session_may_connect(const struct session *s)
{
	return has_right(s, RIGHT_TO_CONNECT, slice("", 0));
}

bool session_may_publish(const struct session *s, struct mosaic_slice topic)
{
	return has_right(s, RIGHT_TO_PUBLISH_TO_TOPIC, topic);
}

bool session_may_consume(const struct session *s, struct mosaic_slice topic,
			 struct mosaic_slice group)
{
	return has_right(s, RIGHT_TO_CONSUME_AS_GROUP, group) &&
	       has_right(s, RIGHT_TO_CONSUME_TOPIC, topic);
}
