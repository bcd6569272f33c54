/* What the files of the tables share: routes.c, routes_topics.c, routes_register.c. */
#ifndef NAMESRV_ROUTES_PRIV_H
#define NAMESRV_ROUTES_PRIV_H

#include "namesrv/routes.h"

/* Of an address, or a topic, in a cluster; to be freed. */
char *routes_key(struct mosaic_slice cluster, struct mosaic_slice name);

/* ---- groups and brokers ---- */

struct broker_group *routes_add_group(struct routes *r, const struct registration *reg);
struct route_broker *routes_broker_of(const struct broker_group *g, int64_t id);
void routes_join(struct broker_group *g, struct route_broker *b);
void routes_leave(struct route_broker *b); /* its group may be empty afterwards */
struct route_broker *routes_add_broker(struct routes *r, const struct registration *reg);
/* Takes it out of its group, which may be empty afterwards, and frees it. */
void routes_forget_broker(struct routes *r, struct route_broker *b);
void routes_set_peer(struct routes *r, struct route_broker *b, struct peer *peer); /* NULL: none */

/* ---- topics ---- */

/* Moves the queues of a group without brokers to r->departed. */
void routes_drop_group_topics(struct routes *r, const struct broker_group *g);
/* Makes the queues of a group read-only when it loses its master, and restores their permissions
 * for a new master. That master may lack a topic, which the next send must be able to create. */
void routes_set_writable(struct routes *r, const struct broker_group *g, bool is_writable);
/* is_changed: what the broker says may differ from what it said last. */
void routes_update_topics(struct routes *r, const struct route_broker *b, bool is_changed,
			  bool is_part, int32_t perm_mask, const struct register_body *body);

#endif
