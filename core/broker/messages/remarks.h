/* What answers of sends and pulls say in RocketMQ's own words. */
#ifndef MESSAGES_REMARKS_H
#define MESSAGES_REMARKS_H

#define FAQ_SUFFIX                                                                                \
	"\nSee https://rocketmq.apache.org/docs/bestPractice/06FAQ for further details."

#endif
