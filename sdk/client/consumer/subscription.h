/* What a member of a group wants of one topic (SubscriptionData and FilterAPI of 5.3.3). */
#ifndef CONSUMER_SUBSCRIPTION_H
#define CONSUMER_SUBSCRIPTION_H

#include "base/compiler.h"
#include "base/slice.h"

struct json_writer;
struct mosaic_client;

struct member_sub {
	char *topic;
	char *expression; /* "*": all */
	char *type;       /* the expressionType: "TAG", "SQL92" or a filter plugin's */
	uint32_t n_tags;  /* 0: all */
	struct mosaic_slice *tags; /* in expression */
	int64_t version;           /* of two the broker keeps the greater one */
};

/* expression may be NULL: all. 0, or E_INVAL with the reason. [any] */
NODISCARD int subscription_make(const char *topic, uint32_t kind, const char *expression,
				struct member_sub **out, struct mosaic_error *error);
/* Has a broker of the topic validate an expression other than tags (CHECK_CLIENT_CONFIG). Returns 0
 * if it is valid or no broker responds, otherwise E_INVAL or E_UNSUPPORTED. [blocks] */
NODISCARD int subscription_check(struct mosaic_client *client, const char *group,
				 const struct member_sub *s, struct mosaic_error *error);
void subscription_free(struct member_sub *s); /* NULL is fine */
/* Brokers compare hash codes only, which may be equal by chance. tag: ptr NULL without one. */
bool subscription_takes(const struct member_sub *s, struct mosaic_slice tag);
const char *subscription_type(const struct member_sub *s);
/* The object of a heartbeat. */
void subscription_write(const struct member_sub *s, struct json_writer *w);

#endif
