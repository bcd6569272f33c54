/* TRANS-07: connections without frames; and pause(), of both kinds. */
#include "contract/kit_transport.h"

#include <unistd.h>

#define TURNS 20 /* enough for anything that is on its way within this machine */

static void bytes_come_as_they_are_whatever_they_would_mean_in_a_frame(void **state)
{
	static const uint8_t sent[] = { 0x16, 0x03, 0x01, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0 };
	struct kit *kit = kit_tcp_start(NULL);
	(void)state;
	kit_listen_for_bytes(kit);
	int fd = peer_open(kit);
	peer_send(kit, fd, sent, 5);
	struct side *side = kit_side(kit, 0);
	KIT_UNTIL(kit, side->received.len == 5);
	peer_send(kit, fd, sent + 5, sizeof(sent) - 5);
	KIT_UNTIL(kit, side->received.len == sizeof(sent));
	assert_memory_equal(side->received.data, sent, sizeof(sent));
	assert_int_equal(side->n_frames, 0);
	assert_true(side->n_bursts > 0);
	close(fd);
	kit_tcp_stop(kit);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(bytes_come_as_they_are_whatever_they_would_mean_in_a_frame),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
