/* Lets ThreadSanitizer see the file descriptors that libuv closes.
 *
 * Unless libuv was compiled with the sanitizer, it calls syscall(SYS_close), which is not
 * intercepted. The sanitizer then attributes accesses to the closed file to the next file with the
 * same number, and reports a race between the two. */
#include <dlfcn.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

#define MAX_ARGUMENTS 6

typedef long syscall_fn(long, ...);

/* Uses relaxed accesses, because ordering the calling threads would hide races. */
static syscall_fn *libc_syscall(void)
{
	static syscall_fn *_Atomic cached;
	syscall_fn *function = atomic_load_explicit(&cached, memory_order_relaxed);
	if (!function) {
		function = (syscall_fn *)dlsym(RTLD_NEXT, "syscall");
		atomic_store_explicit(&cached, function, memory_order_relaxed);
	}
	return function;
}

/* Forwards six arguments, however many the caller passed, as the C library's function does. */
__attribute__((visibility("default"), no_sanitize("thread"))) long syscall(long sysno, ...)
{
	long args[MAX_ARGUMENTS];
	va_list list;
	va_start(list, sysno);
	for (int i = 0; i < MAX_ARGUMENTS; i++)
		args[i] = va_arg(list, long);
	va_end(list);
	if (sysno == SYS_close)
		return close((int)args[0]);
	return libc_syscall()(sysno, args[0], args[1], args[2], args[3], args[4], args[5]);
}
