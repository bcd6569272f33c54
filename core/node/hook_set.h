/* The hook plugin instances of one broker or NameServer. [core] unless it says [main]. */
#ifndef NODE_HOOK_SET_H
#define NODE_HOOK_SET_H

#include "hooks/chain.h"
#include "node/hosts.h"
#include "plugin/loaded.h"

struct hook_set;

/* The state of one instance that the chain does not need. */
struct hook_slot {
	struct hook_set *set;
	const struct mosaic_host *host;
	struct mosaic_req close;
	bool is_closing;
};

/* Zero the struct before use. */
struct hook_set {
	const struct node_hosts *hosts;
	struct hook *hooks;
	struct hook_slot *slots;
	uint32_t count;
	struct hook_chain *chain; /* NULL if there are no hooks */
	struct mosaic_req *closing;
	uint32_t n_closing;
	struct mosaic_timer slow_close;
	uint32_t slow_close_s; /* duration of the close when the timer fires */
};

/* Creates the instances and the chain; `config` needs only `server` and `max_body_bytes`. Returns 0
 * or a plugin's error. Call hook_set_fini() in either case. [main] */
NODISCARD int hook_set_init(struct hook_set *set, const struct node_hosts *hosts,
			    const struct plugin_instance *plugins, uint32_t n_plugins,
			    struct hook_chain_config config, struct mosaic_error *err);
/* Ends all observed requests and closes the hooks. Calls req->done, possibly before returning. */
void hook_set_close(struct hook_set *set, struct mosaic_req *req);
void hook_set_fini(struct hook_set *set); /* [main] */

#endif
