/*
 * The push consumers of this process, by group. The members of a group divide the queues of each
 * topic among all of them. If they subscribe to different things, some messages reach no callback.
 * Such a start or subscription is refused. But a program can change running members only one after
 * the other, so these differences merely cause a warning:
 *   - A running member subscribes to a topic, and one member then has all topics of the other.
 *   - A starting member lacks only topics that the other has added after its own start.
 *   - A member has changed the tags of a topic after its start.
 *
 * The owner's lock serializes the calls for one membership. Functions that return an int return
 * OK, or set the error text and return an error code.
 */
#ifndef LIBROCKETMQ_MEMBERSHIP_H
#define LIBROCKETMQ_MEMBERSHIP_H

#include <stdbool.h>

/* All zero at first. The owner sets the first three members, which must be valid until it
 * leaves. */
struct rmq_membership {
	const char *group;     /* with the namespace */
	const char *addresses; /* from namesrv_parse() */
	bool is_broadcasting;
	bool has_joined;
	struct rmq_subscription *subscriptions; /* sorted by topic */
	struct rmq_subscription **latest, *replaced; /* for membership_undo() */
	struct rmq_membership *next;
};

/* Adds or replaces the subscription of a topic. After the join, a conflict is refused. */
int membership_subscribe(struct rmq_membership *membership, const char *topic, const char *tags);
/* Reverts the latest call, which must have been a successful membership_subscribe(). */
void membership_undo(struct rmq_membership *membership);
/* Joins the group, unless the subscriptions conflict with those of another member. */
int membership_join(struct rmq_membership *membership);
/* Leaves the group, if it has joined, and forgets the subscriptions. */
void membership_leave(struct rmq_membership *membership);
/* Forgets all members in a forked child. */
void membership_after_fork(struct rmq_membership *membership);

#endif
