/*
 * What the network brings goes to the core: as frames (../common/transport/frames.h), or as it is.
 * After each call of the core the connection may have ended, or be held: then the rest waits.
 */
#include "memory.h"

static bool is_read(const struct mosaic_conn *c)
{
	return c->state == MEMORY_OPEN && !c->held;
}

static void hold(struct mosaic_conn *c)
{
	if (!c->held)
		c->transport->network->pause(c->end, 1);
	c->held = true;
}

static void deliver(struct mosaic_conn *c, uint8_t *bytes, uint32_t len)
{
	if (c->frames.max_frame == 0)
		c->events->bytes(c->user, c, bytes, len);
	else
		c->events->frame(c->user, c, bytes, len);
	if (!is_read(c) || c->pending <= c->transport->options.high_pending)
		return;
	hold(c);
	memory_mark(c);
}

static void run(struct mosaic_conn *c, struct frames_run *run)
{
	uint8_t *frame;
	uint32_t len;
	int rc = 0;
	while (is_read(c) && (rc = frames_next(run, &frame, &len)) > 0)
		deliver(c, frame, len);
	if (rc == MOSAIC_E_CORRUPT)
		memory_conn_end(c, rc, "bad frame length");
	int kept = frames_end(run);
	if (rc == MOSAIC_E_LIMIT || kept != 0)
		memory_conn_end(c, MOSAIC_E_NOMEM, "out of memory for a partial frame");
	if (c->state == MEMORY_OPEN)
		c->events->burst_end(c->user, c);
}

void memory_input(struct mosaic_conn *c, uint8_t *bytes, uint32_t len)
{
	if (is_read(c)) {
		struct frames_run received = frames_begin(&c->frames, bytes, len);
		run(c, &received);
	} else if (c->state == MEMORY_OPEN && frames_keep(&c->frames, bytes, len) != 0) {
		memory_conn_end(c, MOSAIC_E_NOMEM, "out of memory for a partial frame");
	}
}

void memory_input_resume(struct mosaic_conn *c)
{
	c->held = false;
	if (c->frames.part_len > 0) {
		struct frames_run kept = frames_begin(&c->frames, NULL, 0);
		run(c, &kept);
	}
	if (is_read(c))
		c->transport->network->pause(c->end, 0);
}

void memory_pause(struct mosaic_conn *c, int32_t on)
{
	if (c->state != MEMORY_OPEN)
		return;
	c->paused = on != 0;
	if (on)
		hold(c);
	else
		memory_mark(c); /* the end of the turn resumes */
}
