/*
 * What a session may still do after the access rules of the gateway's broker have changed. Another
 * master cannot decide that alone: it never sees the client's secret, it may load the new rules
 * before this broker does, and Apache RocketMQ knows only the node user.
 */
#ifndef GATEWAY_RIGHTS_H
#define GATEWAY_RIGHTS_H

#include "gateway/state.h"

/* Returns true if the user exists, is enabled, and still has the secret that the client proved. */
bool session_may_connect(const struct session *s);
bool session_may_publish(const struct session *s, struct mosaic_slice topic);
bool session_may_consume(const struct session *s, struct mosaic_slice topic,
			 struct mosaic_slice group);

#endif
