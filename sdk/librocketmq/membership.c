#include "membership.h"
#include "error.h"
#include "log.h"
#include "namesrv.h"
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIFFERENCE_BYTES 512

struct rmq_subscription {
	struct rmq_subscription *next;
	char *tags; /* "*", or distinct tags in sorted order; stored after the topic */
	bool is_late, has_new_tags; /* it was added, or changed, after the join */
	char topic[];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the members and their lists */
static struct rmq_membership *members;

/* ---- one spelling for each tag expression ---- */

static char *trim(char *text)
{
	for (size_t len = strlen(text); len > 0 && (unsigned char)text[len - 1] <= ' ';)
		text[--len] = '\0';
	while (*text != '\0' && (unsigned char)*text <= ' ')
		text++;
	return text;
}

static int compare_tags(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Splits the expression in place, as brokers do. Returns the number of tags. */
static size_t split_tags(char *expression, char **tags)
{
	size_t n = 0;
	for (char *end; expression; expression = end ? end + 2 : NULL) {
		end = strstr(expression, "||");
		if (end)
			*end = '\0';
		tags[n] = trim(expression);
		n += tags[n][0] != '\0';
	}
	return n;
}

/* Rewrites an expression that is not empty. It does not grow. Returns false without memory. */
static bool normalize(char *expression)
{
	char *copy = strdup(expression), *out = expression;
	char **tags = calloc(strlen(expression) / 2 + 2, sizeof(*tags));
	bool has_memory = copy && tags;
	size_t n = has_memory ? split_tags(copy, tags) : 0;
	if (n > 0)
		qsort(tags, n, sizeof(*tags), compare_tags);
	for (size_t i = 0; i < n; i++)
		if (i == 0 || strcmp(tags[i], tags[i - 1]) != 0)
			out = stpcpy(i > 0 ? stpcpy(out, "||") : out, tags[i]);
	free(copy);
	free(tags);
	return has_memory;
}

static struct rmq_subscription *create_subscription(const char *topic, const char *expression)
{
	const char *tags = expression[0] != '\0' ? expression : "*";
	size_t topic_bytes = strlen(topic) + 1, tags_bytes = strlen(tags) + 1;
	struct rmq_subscription *s = malloc(sizeof(*s) + topic_bytes + tags_bytes);
	if (!s)
		return NULL;
	s->is_late = s->has_new_tags = false;
	memcpy(s->topic, topic, topic_bytes);
	s->tags = memcpy(s->topic + topic_bytes, tags, tags_bytes);
	if (normalize(s->tags))
		return s;
	free(s);
	return NULL;
}

/* ---- comparing members ---- */

enum agreement {
	AGREED,
	CHANGING, /* the program is probably changing one member after the other */
	CONFLICTING
};

/* Only a change after a start can explain a difference. `own` or `other` may be NULL. */
static bool is_explained(const struct rmq_membership *m, const struct rmq_subscription *own,
			 const struct rmq_subscription *other)
{
	if (own && other)
		return own->has_new_tags || other->has_new_tags;
	return m->has_joined || (other && other->is_late);
}

static void describe(const struct rmq_subscription *own, const struct rmq_subscription *other,
		     char text[DIFFERENCE_BYTES])
{
	if (!other)
		snprintf(text, DIFFERENCE_BYTES, "does not subscribe to topic \"%.255s\"",
			 own->topic);
	else if (!own)
		snprintf(text, DIFFERENCE_BYTES,
			 "subscribes to topic \"%.255s\", but this one does not", other->topic);
	else
		snprintf(text, DIFFERENCE_BYTES,
			 "subscribes to topic \"%.255s\" with the tags \"%.100s\" instead of "
			 "\"%.100s\"", own->topic, other->tags, own->tags);
}

static enum agreement compare_lists(const struct rmq_membership *m,
				    const struct rmq_subscription *others,
				    char text[DIFFERENCE_BYTES])
{
	enum agreement result = AGREED;
	bool has_more = false, has_fewer = false;
	for (const struct rmq_subscription *owns = m->subscriptions; owns || others;) {
		int order = !owns ? 1 : !others ? -1 : strcmp(owns->topic, others->topic);
		const struct rmq_subscription *own = order <= 0 ? owns : NULL;
		const struct rmq_subscription *other = order >= 0 ? others : NULL;
		owns = own ? own->next : owns;
		others = other ? other->next : others;
		if (own && other && strcmp(own->tags, other->tags) == 0)
			continue;
		has_more |= !other;
		has_fewer |= !own;
		describe(own, other, text);
		if (!is_explained(m, own, other) || (has_more && has_fewer))
			return CONFLICTING;
		result = CHANGING;
	}
	return result;
}

/* Brokers do not know a consumer without subscriptions. Broadcasting consumers read all queues. */
static enum agreement compare(const struct rmq_membership *own, const struct rmq_membership *other,
			      char text[DIFFERENCE_BYTES])
{
	if (!own->subscriptions || !other->subscriptions)
		return AGREED;
	if (own->is_broadcasting == other->is_broadcasting)
		return own->is_broadcasting ? AGREED
					    : compare_lists(own, other->subscriptions, text);
	snprintf(text, DIFFERENCE_BYTES, "uses the message model %s",
		 other->is_broadcasting ? "BROADCASTING" : "CLUSTERING");
	return CONFLICTING;
}

/* The caller holds the lock. */
static int check_agreement(const struct rmq_membership *m)
{
	char difference[DIFFERENCE_BYTES], warning[2 * DIFFERENCE_BYTES] = "";
	for (const struct rmq_membership *other = members; other; other = other->next) {
		if (other == m || strcmp(other->group, m->group) != 0)
			continue;
		enum agreement agreement = compare(m, other, difference);
		if (agreement == AGREED || !namesrv_lists_overlap(m->addresses, other->addresses))
			continue;
		if (agreement == CONFLICTING)
			return error_set(PUSHCONSUMER_START_FAILED,
					 "another consumer of group %s in this process %s, so "
					 "messages would be lost; use another group, or give both "
					 "the same model and subscriptions before they start",
					 m->group, difference);
		snprintf(warning, sizeof(warning),
			 "another consumer of group %.255s in this process %s; some messages reach "
			 "no callback until both have the same subscriptions", m->group,
			 difference);
	}
	if (warning[0] != '\0')
		log_event(E_LOG_LEVEL_WARN, "subscriptions_differ", warning);
	return OK;
}

/* ---- changes ---- */

static void put(struct rmq_membership *m, struct rmq_subscription *s)
{
	struct rmq_subscription **at = &m->subscriptions;
	while (*at && strcmp((*at)->topic, s->topic) < 0)
		at = &(*at)->next;
	free(m->replaced);
	m->replaced = *at && strcmp((*at)->topic, s->topic) == 0 ? *at : NULL;
	const struct rmq_subscription *old = m->replaced;
	s->next = old ? old->next : *at;
	s->is_late = old ? old->is_late : m->has_joined;
	s->has_new_tags = old && m->has_joined &&
			  (old->has_new_tags || strcmp(old->tags, s->tags) != 0);
	*at = s;
	m->latest = at;
}

static void undo(struct rmq_membership *m)
{
	struct rmq_subscription *s = *m->latest;
	*m->latest = m->replaced ? m->replaced : s->next;
	m->replaced = NULL;
	free(s);
}

int membership_subscribe(struct rmq_membership *m, const char *topic, const char *tags)
{
	struct rmq_subscription *s = create_subscription(topic, tags);
	if (!s)
		return ERROR_NO_MEMORY();
	pthread_mutex_lock(&lock);
	put(m, s);
	int rc = m->has_joined ? check_agreement(m) : OK;
	if (rc != OK)
		undo(m);
	pthread_mutex_unlock(&lock);
	return rc;
}

void membership_undo(struct rmq_membership *m)
{
	pthread_mutex_lock(&lock);
	undo(m);
	pthread_mutex_unlock(&lock);
}

int membership_join(struct rmq_membership *m)
{
	pthread_mutex_lock(&lock);
	int rc = check_agreement(m);
	if (rc == OK) {
		m->has_joined = true;
		m->next = members;
		members = m;
	}
	pthread_mutex_unlock(&lock);
	return rc;
}

void membership_leave(struct rmq_membership *m)
{
	pthread_mutex_lock(&lock);
	struct rmq_membership **link = &members;
	while (*link && *link != m)
		link = &(*link)->next;
	if (*link)
		*link = m->next;
	pthread_mutex_unlock(&lock);
	while (m->subscriptions) {
		struct rmq_subscription *s = m->subscriptions;
		m->subscriptions = s->next;
		free(s);
	}
	free(m->replaced);
	*m = (struct rmq_membership){ .next = NULL };
}

void membership_after_fork(struct rmq_membership *m)
{
	pthread_mutex_init(&lock, NULL);
	members = NULL;
	*m = (struct rmq_membership){ .next = NULL }; /* another thread may have been changing it */
}
