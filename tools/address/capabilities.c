#include "address/capabilities.h"
#include <errno.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static long call(long number, struct __user_cap_data_struct halves[2])
{
	struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
	return syscall(number, &header, halves);
}

uint64_t capabilities_effective(void)
{
	struct __user_cap_data_struct halves[2] = { 0 };
	(void)call(SYS_capget, halves);
	return (uint64_t)halves[1].effective << 32 | halves[0].effective;
}

int capabilities_limit(uint64_t kept, struct mosaic_error *err)
{
	struct __user_cap_data_struct halves[2] = { 0 };
	struct stat tasks;
	/* The directory has two links, and one for each thread. */
	if (stat("/proc/self/task", &tasks) == 0 && tasks.st_nlink > 3)
		return err_set(err, MOSAIC_E_UNSUPPORTED,
			       "cannot drop the network capabilities, because a library has "
			       "started a thread while it was loaded; remove that plugin");
	/* This needs CAP_SETPCAP. Otherwise, no_new_privs still makes the bounding set useless. */
	for (unsigned long number = 0; number < 64; number++)
		if (!(kept & CAPABILITY(number)))
			(void)prctl(PR_CAPBSET_DROP, number, 0ul, 0ul, 0ul);
	/* An empty inheritable set also empties the ambient set. */
	kept &= capabilities_effective();
	halves[0].permitted = halves[0].effective = (uint32_t)kept;
	halves[1].permitted = halves[1].effective = (uint32_t)(kept >> 32);
	if (prctl(PR_SET_NO_NEW_PRIVS, 1ul, 0ul, 0ul, 0ul) != 0 || call(SYS_capset, halves) != 0)
		return err_set_os(err, MOSAIC_E_IO, errno, "cannot drop the network capabilities");
	return 0;
}
