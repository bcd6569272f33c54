#include "metadata/limits.h"

#define AT(m) offsetof(struct table_limits, m)

static const struct mosaic_option options[] = {
	{ "autoCreateTopic", MOSAIC_T_BOOL, VALUE_LIVE, AT(auto_create_topic), "true", NULL, NULL,
	  NULL, "A message to an unknown topic makes it" },
	{ "autoCreateGroup", MOSAIC_T_BOOL, VALUE_LIVE, AT(auto_create_group), "true", NULL, NULL,
	  NULL, "A consumer of an unknown group makes it" },
	{ "traceTopic", MOSAIC_T_BOOL, 0, AT(has_trace_topic), "false", NULL, NULL, NULL,
	  "Has the topic to which clients write their traces, also without autoCreateTopic" },
	{ "lightQueues", MOSAIC_T_BOOL, 0, AT(has_light_queues), "false", NULL, NULL, NULL,
	  "A message can be read in the %LMQ% queues that it names too; master and slaves must say "
	  "the same (enableLmq with enableMultiDispatch)" },
	{ "topicQueues", VALUE_INT32, VALUE_LIVE, AT(default_queues), "8", "1", "65536", NULL,
	  "Queues of a topic that a message made, when its producer does not ask for fewer "
	  "(defaultTopicQueueNums)" },
	{ "permission", VALUE_INT32, VALUE_LIVE, AT(permission), "6", "0", "7", NULL,
	  "4 read + 2 write, for the whole broker" },
	{ "maxTopics", VALUE_INT32, VALUE_RELOAD, AT(max_topics), "200000", "1", "10000000", NULL,
	  "Topics" },
	{ "maxGroups", VALUE_INT32, VALUE_RELOAD, AT(max_groups), "200000", "1", "10000000", NULL,
	  "Consumer groups" },
};

const struct option_table table_option_table = OPTION_TABLE(options);
