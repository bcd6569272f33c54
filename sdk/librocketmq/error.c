#include "error.h"
#include "log.h"
#include <rocketmq/CErrorMessage.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static _Thread_local char latest[1024];

int error_set(int code, const char *format, ...)
{
	char text[sizeof(latest)]; /* an argument may be the previous text */
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	memcpy(latest, text, strlen(text) + 1);
	log_event(E_LOG_LEVEL_ERROR, "call_failed", text);
	return code;
}

const char *GetLatestErrorMessage(void)
{
	return latest;
}
