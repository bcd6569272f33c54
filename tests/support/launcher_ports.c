/* Reserves ports by the convention that ports.py describes. */
#include "support/launcher.h"
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { FIRST_PORT = 12000, BLOCK = 10, N_BLOCKS = 2000 }; /* below the default ephemeral range */

/* Returns a socket, or -1 if the port is in use. */
static int bind_port(uint16_t port)
{
	struct sockaddr_in a = { .sin_family = AF_INET, .sin_port = htons(port) };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (bind(fd, (struct sockaddr *)&a, sizeof(a)) == 0)
		return fd;
	close(fd);
	return -1;
}

static bool reserve_block(uint16_t first)
{
	int guard = bind_port(first);
	for (uint16_t port = first + 1; guard >= 0 && port < first + BLOCK; port++) {
		int probe = bind_port(port);
		if (probe < 0) {
			close(guard);
			return false;
		}
		close(probe);
	}
	return guard >= 0;
}

uint16_t reserve_port(void)
{
	for (int i = 0; i < N_BLOCKS; i++) {
		uint16_t first = FIRST_PORT + (getpid() + i) % N_BLOCKS * BLOCK;
		if (reserve_block(first))
			return first + BLOCK / 2;
	}
	fputs("no block of TCP ports is free\n", stderr);
	abort();
}
