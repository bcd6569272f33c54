/* A library for LD_PRELOAD that adds $CLOCK_SHIFT_SECONDS to the wall clock of a process. */
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

__attribute__((visibility("default"))) int clock_gettime(clockid_t clock_id, struct timespec *tp)
{
	if (syscall(SYS_clock_gettime, clock_id, tp) != 0)
		return -1;
	const char *shift = clock_id == CLOCK_REALTIME ? getenv("CLOCK_SHIFT_SECONDS") : NULL;
	if (shift)
		tp->tv_sec += strtoll(shift, NULL, 10);
	return 0;
}

/* OpenSSL and GnuTLS compare a certificate's dates with this function's result. */
__attribute__((visibility("default"))) time_t time(time_t *timer)
{
	struct timespec now = { 0 };
	(void)clock_gettime(CLOCK_REALTIME, &now);
	if (timer)
		*timer = now.tv_sec;
	return now.tv_sec;
}
