/* The text that GetLatestErrorMessage() returns. Each thread has its own. */
#ifndef LIBROCKETMQ_ERROR_H
#define LIBROCKETMQ_ERROR_H

#include <rocketmq/CCommon.h>

/* Sets the text and returns `code`. */
int error_set(int code, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Reports that the calling function got a null pointer, and returns NULL_POINTER. */
#define ERROR_NULL() error_set(NULL_POINTER, "%s: a required argument is NULL", __func__)
#define ERROR_NULL_TEXT() (ERROR_NULL(), (const char *)0) /* the same, but returns NULL */
#define ERROR_NO_MEMORY() error_set(MALLOC_FAILED, "out of memory")

#endif
