/* Additions to scene.h for gateways. Each broker has a gateway plugin with one client, through
 * which a test calls struct mosaic_broker_api. */
#ifndef SIM_GATEWAY_SCENE_H
#define SIM_GATEWAY_SCENE_H

#include "sim/failover_scene.h"

#define OK MOSAIC_OUTCOME_OK
#define QUEUES 3 /* of TOPIC at each master */

/* The state of the test's gateway plugin and auth plugin at one broker. */
struct site {
	const struct mosaic_broker_api *api;
	struct mosaic_gateway_client *client;
	struct config_gateway config;
	const char *advertised, *denied_user;
	const char *removed_user;
	const char *eves_secret; /* of the user "eve"; NULL until a case replaces it */
	const struct mosaic_auth_events *auth_events;
	uint64_t generation; /* of the rules */
	char checked_id[256];
};

/* What a call has returned. */
struct result {
	bool is_done;
	uint32_t outcome, n, attempt;
	int64_t offset;
	char text[256], body[64];
};

extern struct site sites[MEMBERS];
extern struct world *w;
extern bool has_access;
extern const struct loaded_plugin *balance_plugin; /* of all brokers; NULL: none */
extern const char *user, *secret;
extern struct result last;

/* Runs a statement at a broker, with that gateway's `api` and `client`. */
#define AT(who, statement)                                                                        \
	do {                                                                                      \
		struct sim_node *was = sim_enter(&w->cluster.sim, w->members[who]->node);         \
		const struct mosaic_broker_api *api = sites[who].api;                             \
		struct mosaic_gateway_client *client = sites[who].client;                         \
		statement;                                                                        \
		sim_leave(&w->cluster.sim, was);                                                  \
	} while (0)

/* Returns the first member of a call, and clears `last`. */
struct mosaic_gateway_call call_with(void (*done)(struct mosaic_gateway_call *));
void on_done(struct mosaic_gateway_call *call);
/* Also keeps the first message in `last`, with its receipt as the text. */
void on_received(struct mosaic_gateway_call *call);
/* Runs the cluster until the call is done, and returns its outcome. */
uint32_t await(void);

struct mosaic_gateway_message message(uint32_t type, const char *key, const char *body);
uint32_t publish_message(enum who who, struct mosaic_gateway_message m);
/* Publishes with an order key whose queue belongs to the group of A, or else to OTHER. */
uint32_t publish(enum who who, enum who owner, const char *body);
struct mosaic_receive *begin_receive(enum who who, uint64_t wait_ms, uint32_t flags);
/* Receives at most one message of TOPIC for the group "G". Returns the number of messages. */
uint32_t receive(enum who who, uint64_t wait_ms, uint32_t flags);
uint32_t ack(enum who who, struct result received);
uint32_t describe(enum who who, const char *topic, uint32_t create);

/* Reports to the broker that a case has changed the rules of its site. */
void reload_rules(enum who who);

/* For cluster_config.configure. */
void configure(struct member *m, struct broker_service_config *config);
void add_topic(enum who who);
/* Starts A with its slave B, and the master OTHER. */
void start_cluster(void);
void start_cluster_with(void (*setup)(struct member *m, struct broker_service_config *config));
int stop_cluster(void **state);

#define CASE(name) cmocka_unit_test_teardown(name, stop_cluster)

#endif
