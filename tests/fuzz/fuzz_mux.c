/*
 * The segments of a shared connection, between actions of the links' users. The input is a series
 * of steps: one byte for the action and the link, one for a length, and then a segment's bytes.
 */
#include "fuzz/fuzz.h"
#include "unit/mux/pipe.h"

#define SEGMENT_BYTES_MAX (13 + (32u << 10))

static void act(struct side *s, uint8_t action, uint8_t amount)
{
	struct link_user *u = &s->users[(action >> 3) % 4];
	if (!u->conn)
		return;
	if (action % 8 == 4)
		(void)user_send(u, 1 + amount * 700u);
	else if (action % 8 == 5)
		mux_link_ops.pause(u->conn, amount % 2);
	else
		mux_link_ops.conn_close(u->conn, amount % 2, "closed");
}

/* A short input reaches the limits of the credit, because action 1 pads its segment. */
static void receive(struct side *s, uint8_t action, const uint8_t *bytes, uint32_t len)
{
	static uint8_t padded[SEGMENT_BYTES_MAX];
	memcpy(memset(padded, 1, sizeof(padded)), bytes, len);
	side_receive(s, padded, action % 8 == 1 ? sizeof(padded) : len);
}

static void run(const uint8_t *data, size_t size, bool accepts)
{
	struct fake_host host;
	struct side s;
	fake_host_init(&host);
	side_init(&s, &host, accepts);
	s.group.max_lent = 1u << 20;
	for (int i = 0; !accepts && i < 4; i++)
		(void)side_add_user(&s, mux_open(s.mux));
	for (size_t at = 0; at + 2 <= size; at += 2) {
		uint8_t action = data[at], amount = data[at + 1];
		uint32_t len = amount < size - at - 2 ? amount : (uint32_t)(size - at - 2);
		if (action % 8 <= 1) {
			receive(&s, action, data + at + 2, len);
			at += len;
		} else if (action % 8 == 2) {
			mux_events.burst_end(s.mux, NULL);
		} else if (action % 8 <= 3 || action % 8 == 7) {
			fake_host_advance_ms(&host, action % 8 == 7 ? 1000 : 1);
			buf_clear(&s.output);
		} else {
			act(&s, action, amount);
		}
		ASSERT(s.group.lent <= s.group.max_lent + PIPE_MAX_FRAME);
		ASSERT(s.most_unsent <= s.group.high_pending);
	}
	side_fini(&s);
	ASSERT(fake_host_timers(&host) == 0);
	fake_host_fini(&host);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	run(data, size, true);
	run(data, size, false);
	return 0;
}
