#include "node/reload.h"
#include "node/start_check.h"

static const struct mosaic_host *host_of(const struct reload *r)
{
	return &r->threads[0].core_host.api;
}

static void end(struct reload *r)
{
	start_check_note_reload(r->threads[0].start_check, r->fresh == NULL);
	config_free(&r->fresh);
	problems_free(&r->problems);
	buf_free(&r->changes.taken);
	buf_free(&r->changes.waiting);
	r->is_running = false;
	r->ended.done(&r->ended);
}

static void refuse(struct reload *r)
{
	char quoted[700], *rest;
	(void)problems_text(&r->problems);
	for (char *line = strtok_r((char *)r->problems.text.data, "\n", &rest); line;
	     line = strtok_r(NULL, "\n", &rest))
		LOG_ERROR(host_of(r), "reload_problem", "text=%s",
			  host_log_quote(quoted, sizeof(quoted), line));
	LOG_ERROR(host_of(r), "reload_refused",
		  "problems=%u text=\"nothing was changed: fix the configuration file and reload "
		  "again\"",
		  r->problems.count);
	end(r);
}

static void all_told(struct mosaic_req *step)
{
	struct reload *r = step->data;
	if (r->changes.waiting.len > 0)
		LOG_WARN(host_of(r), "restart_needed", "options=\"%s\"",
			 buf_cstr(&r->changes.waiting));
	LOG_INFO(host_of(r), "reloaded", "changed=\"%s\"", buf_cstr(&r->changes.taken));
	end(r);
}

static void tell_next(struct reload *r);

/* On the broker's thread: nobody writes the configuration until the step is back. */
static void tell_broker(struct mosaic_req *step)
{
	struct reload *r = step->data;
	roles_reload_broker(r->roles, r->n_told++);
	tell_next(r);
}

static void tell_next(struct reload *r)
{
	bool is_over = r->n_told == r->config->n_brokers;
	r->step = (struct mosaic_req){ .done = is_over ? all_told : tell_broker, .data = r };
	host_loop_post(&r->threads[is_over ? 0 : r->n_told].loop, &r->step);
}

static void was_read(struct mosaic_req *req)
{
	struct reload *r = req->data;
	uint32_t level = r->config->log_level;
	if (req->status != 0) {
		refuse(r);
		return;
	}
	config_reload(r->config, r->fresh, &r->changes);
	if (r->config->log_level != level)
		logger_set_level(r->threads[0].loop.logger, r->config->log_level);
	if (r->roles->namesrv) /* it runs on this thread */
		server_plugins_reload(&r->roles->namesrv->plugins, &r->config->access);
	if (r->hooks->reloaded)
		r->hooks->reloaded(r->hooks->ctx);
	r->n_told = 0;
	tell_next(r);
}

static void read_again(struct mosaic_work *work)
{
	struct reload *r = work->req.data;
	web_reload(r->web);
	work->req.status = r->hooks->load(r->hooks->ctx, &r->fresh, &r->problems);
}

void reload_start(struct reload *r)
{
	r->is_running = true;
	r->problems = (struct problems)PROBLEMS_INIT;
	r->reading = (struct mosaic_work){ { .done = was_read, .data = r }, read_again };
	int rc = host_of(r)->work(host_of(r), &r->reading);
	if (rc != 0) {
		problems_add(&r->problems, "",
			     "cannot start a background task to read the configuration file: %s",
			     status_text(rc));
		refuse(r);
	}
}
