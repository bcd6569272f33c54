/* System calls that a service manager or a container may forbid. */
#ifndef STORE_COMMON_ALLOWED_H
#define STORE_COMMON_ALLOWED_H

/*
 * 0, or why this process may not make a call: EPERM, ENOSYS. A filter may answer a call that it
 * does not have by ending the process, so where there is one another process tries it first. Only
 * for calls that change nothing when all their arguments are 0. [any]
 */
int call_refusal(long number);

#endif
