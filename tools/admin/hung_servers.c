#include "admin/hung_servers.h"
#include "admin/admin.h"
#include "base/mem.h"
#include "common/progress.h"
#include <pthread.h>
#include <stdlib.h>

#define SERVERS_MAX 32
#define PROBE_MS 1000
#define SKIP_MS 3000      /* after a failed probe; a screen sends many requests */
#define SUSPECT_MS 300000 /* a server that is too distant for the probe gets another chance */

struct hung_server {
	char address[ADMIN_ADDRESS_BYTES];
	uint64_t suspect_until_ms, skip_until_ms;
};

struct hung_servers {
	pthread_mutex_t lock;
	struct hung_server slots[SERVERS_MAX];
};

struct hung_servers *hung_servers_create(void)
{
	struct hung_servers *h = mem_alloc(sizeof(*h));
	pthread_mutex_init(&h->lock, NULL);
	return h;
}

void hung_servers_destroy(struct hung_servers *h)
{
	pthread_mutex_destroy(&h->lock);
	free(h);
}

static uint64_t now_ms(void)
{
	return progress_now_ns() / 1000000;
}

/* Returns the server's slot, or else the one that expires first. The caller holds the lock. */
static struct hung_server *slot_for(struct hung_servers *h, const char *address)
{
	struct hung_server *oldest = h->slots;
	for (struct hung_server *s = h->slots; s < h->slots + SERVERS_MAX; s++) {
		if (strcmp(s->address, address) == 0)
			return s;
		if (s->suspect_until_ms < oldest->suspect_until_ms)
			oldest = s;
	}
	return oldest;
}

static struct hung_server load(struct hung_servers *h, const char *address)
{
	pthread_mutex_lock(&h->lock);
	struct hung_server s = *slot_for(h, address);
	pthread_mutex_unlock(&h->lock);
	return strcmp(s.address, address) == 0 ? s : (struct hung_server){ 0 };
}

static void save(struct hung_servers *h, const char *address, uint64_t suspect_until_ms,
		 uint64_t skip_until_ms)
{
	pthread_mutex_lock(&h->lock);
	struct hung_server *s = slot_for(h, address);
	(void)snprintf(s->address, sizeof(s->address), "%s", address);
	s->suspect_until_ms = suspect_until_ms;
	s->skip_until_ms = skip_until_ms;
	pthread_mutex_unlock(&h->lock);
}

static int accept_any_response(void *data, const struct header *response, struct mosaic_slice body)
{
	(void)data;
	(void)response;
	(void)body;
	return 0;
}

static bool still_hangs(struct hung_servers *h, struct mosaic_client *client, const char *address)
{
	const char *const fields[] = { "isProbe", "true", NULL };
	const struct client_request probe = { .code = REQ_MOSAIC_WHO_AM_I, .timeout_ms = PROBE_MS,
					      .fields = fields, .take = accept_any_response };
	const struct hung_server s = load(h, address);
	struct mosaic_error ignored = ERR_INIT;
	if (now_ms() >= s.suspect_until_ms)
		return false;
	if (now_ms() < s.skip_until_ms)
		return true;
	bool hangs = mosaic_tool_request(client, address, &probe, &ignored) == MOSAIC_E_TIMEOUT;
	save(h, address, hangs ? s.suspect_until_ms : 0, now_ms() + SKIP_MS);
	return hangs;
}

int hung_servers_request(struct hung_servers *h, struct mosaic_client *client, const char *address,
			 const struct client_request *request, struct mosaic_error *err)
{
	if (still_hangs(h, client, address))
		return err_set(err, MOSAIC_E_TIMEOUT, "%s still does not respond", address);
	uint64_t began_ms = now_ms();
	int rc = mosaic_tool_request(client, address, request, err);
	/* An attempt to connect has a timeout of its own. */
	if (rc == MOSAIC_E_TIMEOUT || (rc == MOSAIC_E_CLOSED && now_ms() - began_ms > PROBE_MS))
		save(h, address, now_ms() + SUSPECT_MS, 0);
	return rc;
}
