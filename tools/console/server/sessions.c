#include "console/server/sessions.h"
#include "base/mem.h"
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

struct console_session {
	char token[SESSION_TOKEN_BYTES]; /* empty: the slot is free */
	struct console_login login;
	int64_t opened, used;
};

struct login_failures {
	char address[64];
	uint32_t count;
	int64_t since;
};

struct sessions {
	pthread_mutex_t lock;
	struct console_session slots[SESSIONS_MAX];
	struct login_failures failures[LOGIN_ADDRESSES_MAX];
};

struct sessions *sessions_create(void)
{
	struct sessions *s = mem_alloc(sizeof(*s));
	pthread_mutex_init(&s->lock, NULL);
	return s;
}

void sessions_destroy(struct sessions *s)
{
	pthread_mutex_destroy(&s->lock);
	explicit_bzero(s->slots, sizeof(s->slots));
	free(s);
}

static void end_expired(struct sessions *s, int64_t now)
{
	for (struct console_session *it = s->slots; it < s->slots + SESSIONS_MAX; it++)
		if (it->token[0] != '\0' && (now - it->used >= SESSION_IDLE_SECONDS ||
					     now - it->opened >= SESSION_LIFE_SECONDS))
			explicit_bzero(it, sizeof(*it));
}

static struct console_session *slot_for(struct sessions *s, const char *user)
{
	struct console_session *unused = NULL, *oldest = s->slots, *oldest_of_user = NULL;
	uint32_t of_user = 0;
	for (struct console_session *it = s->slots; it < s->slots + SESSIONS_MAX; it++) {
		if (it->token[0] == '\0') {
			unused = it;
			continue;
		}
		if (it->used < oldest->used)
			oldest = it;
		if (strcmp(it->login.user, user) != 0)
			continue;
		of_user++;
		if (!oldest_of_user || it->used < oldest_of_user->used)
			oldest_of_user = it;
	}
	if (of_user >= SESSIONS_PER_USER)
		return oldest_of_user;
	return unused ? unused : oldest;
}

bool sessions_open(struct sessions *s, const struct console_login *login, int64_t now,
		   char token[SESSION_TOKEN_BYTES])
{
	uint8_t bits[SESSION_TOKEN_BYTES / 2];
	if (getrandom(bits, sizeof(bits), 0) != (ssize_t)sizeof(bits))
		return false;
	for (size_t i = 0; i < sizeof(bits); i++)
		snprintf(token + 2 * i, 3, "%02x", bits[i]);
	pthread_mutex_lock(&s->lock);
	end_expired(s, now);
	struct console_session *slot = slot_for(s, login->user);
	*slot = (struct console_session){ .login = *login, .opened = now, .used = now };
	memcpy(slot->token, token, SESSION_TOKEN_BYTES);
	pthread_mutex_unlock(&s->lock);
	return true;
}

/* The time of the comparison does not depend on how much of the token is right. */
static struct console_session *slot_of(struct sessions *s, const char *token)
{
	if (strlen(token) != SESSION_TOKEN_BYTES - 1)
		return NULL;
	for (struct console_session *it = s->slots; it < s->slots + SESSIONS_MAX; it++) {
		volatile int difference = 0;
		for (size_t i = 0; i < SESSION_TOKEN_BYTES; i++)
			difference |= it->token[i] ^ token[i];
		if (difference == 0)
			return it;
	}
	return NULL;
}

bool sessions_find(struct sessions *s, const char *token, int64_t now, struct console_login *login)
{
	pthread_mutex_lock(&s->lock);
	end_expired(s, now);
	struct console_session *slot = slot_of(s, token);
	if (slot) {
		slot->used = now;
		*login = slot->login;
	}
	pthread_mutex_unlock(&s->lock);
	return slot != NULL;
}

void sessions_close(struct sessions *s, const char *token)
{
	pthread_mutex_lock(&s->lock);
	struct console_session *slot = slot_of(s, token);
	if (slot)
		explicit_bzero(slot, sizeof(*slot));
	pthread_mutex_unlock(&s->lock);
}

/* ---- login attempts ---- */

static struct login_failures *failures_of(struct sessions *s, const char *address)
{
	for (size_t i = 0; i < LOGIN_ADDRESSES_MAX; i++)
		if (s->failures[i].count > 0 && strcmp(s->failures[i].address, address) == 0)
			return &s->failures[i];
	return NULL;
}

bool sessions_count_attempt(struct sessions *s, const char *address, int64_t now)
{
	struct login_failures *unused = NULL;
	pthread_mutex_lock(&s->lock);
	for (size_t i = 0; i < LOGIN_ADDRESSES_MAX; i++) {
		if (s->failures[i].count > 0 && now - s->failures[i].since >= LOGIN_WINDOW_SECONDS)
			s->failures[i].count = 0;
		if (s->failures[i].count == 0 && !unused)
			unused = &s->failures[i];
	}
	struct login_failures *f = failures_of(s, address);
	if (!f && unused) {
		f = unused;
		f->since = now;
		snprintf(f->address, sizeof(f->address), "%s", address);
	}
	bool is_allowed = f && f->count < LOGIN_FAILURES_MAX;
	if (is_allowed)
		f->count++;
	pthread_mutex_unlock(&s->lock);
	return is_allowed;
}

void sessions_refund_attempt(struct sessions *s, const char *address)
{
	pthread_mutex_lock(&s->lock);
	struct login_failures *f = failures_of(s, address);
	if (f)
		f->count--;
	pthread_mutex_unlock(&s->lock);
}
