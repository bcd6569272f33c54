/*
 * Reloads the certificate files when they change, and warns if peers will refuse the certificate.
 * Open connections keep the context that they were created with.
 */
#include "tls.h"

/* Runs on a worker. */
static void load_if_changed(struct mosaic_work *work)
{
	struct tls *tls = CONTAINER(work, struct tls, reload.work);
	struct tls_reload *r = &tls->reload;
	work->req.status = 0;
	r->current = tls->credentials.status;
	r->error.struct_size = sizeof(r->error);
	if (!tls_status_works(&r->current)) /* the result depends on the time */
		tls_credentials_check(tls, tls->credentials.context, &r->current);
	if (tls_watch_is_due(&r->watch))
		work->req.status = tls_credentials_load(tls, &r->loaded, &r->error);
	if (r->loaded.context &&
	    !tls_status_may_replace(&r->current, &r->loaded.status, &r->error)) {
		SSL_CTX_free(r->loaded.context);
		r->loaded.context = NULL;
		work->req.status = MOSAIC_E_INVAL;
	}
	OPENSSL_thread_stop();
}

static void schedule(struct tls *tls)
{
	const struct mosaic_host *host = tls->transport->host;
	if (tls_loads_on_demand(&tls->options) || tls != tls->first)
		return; /* it has no files */
	tls_status_warn(&tls->credentials.status, host, &tls->reload.next_warning_s);
	host->timer_start(host, &tls->reload.timer,
			  tls->reload.is_requested ? 0 : tls->options.reload_interval_ns);
}

static void on_checked(struct mosaic_req *req)
{
	struct tls *tls = CONTAINER(req, struct tls, reload.work.req);
	struct tls_reload *r = &tls->reload;
	r->is_checking = false;
	tls->credentials.status = r->current;
	if (req->status != 0)
		(void)tls_watch_failed(&r->watch, tls->transport->host, &r->error);
	if (r->loaded.context) {
		pthread_mutex_lock(&tls->lock);
		SSL_CTX_free(tls->credentials.context);
		tls->credentials = r->loaded;
		pthread_mutex_unlock(&tls->lock);
		r->loaded.context = NULL;
		r->next_warning_s = 0;
		tls_watch_loaded(&r->watch, tls->transport->host);
	}
	if (!tls->transport->close_req)
		schedule(tls);
	tcp_handle_closed(tls->transport);
}

static void on_timer(struct mosaic_timer *timer)
{
	struct tls *tls = timer->data;
	const struct mosaic_host *host = tls->transport->host;
	tls->reload.work = (struct mosaic_work){ { .done = on_checked }, load_if_changed };
	if (tls->reload.is_requested) {
		tls_watch_force(&tls->reload.watch);
		tls->reload.is_requested = false;
	}
	tls->reload.is_checking = host->work(host, &tls->reload.work) == 0;
	if (tls->reload.is_checking)
		tls->transport->n_handles++; /* close() waits for the worker */
	else
		schedule(tls);
}

void tls_reload_start(struct mosaic_transport *t)
{
	struct tls *tls = t->layer_state;
	tls->reload.timer = (struct mosaic_timer){ .fire = on_timer, .data = tls };
	schedule(tls);
}

void tls_reload_stop(struct mosaic_transport *t)
{
	struct tls *tls = t->layer_state;
	t->host->timer_stop(t->host, &tls->reload.timer);
}

/* The call at a broker's start only begins the watch, because create() has just read the files. */
void tls_reload_now(struct mosaic_transport *t)
{
	struct tls *tls = t->layer_state;
	if (!t->is_started) {
		tcp_start(t);
		return;
	}
	tls->reload.is_requested = true;
	if (!t->close_req && !tls->reload.is_checking)
		schedule(tls);
}
