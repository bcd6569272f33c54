/* Decides who an API call acts as, and connects the call to the cluster. A function that returns
 * false or NULL has recorded the failure in the call. */
#ifndef TOOLS_CONSOLE_ADMISSION_H
#define TOOLS_CONSOLE_ADMISSION_H

#include "console/api/call.h"
#include "console/server/state.h"

/* Checks where the request comes from: CSRF, and the rules for browsers on other machines. */
bool admit_origin(const struct console *console, struct api_call *c);
/* Connects as the session's user, or anonymously for a browser on this machine. */
bool admit_user(struct console *console, struct api_call *c, bool is_change);

/* The endpoints that work without a session. */
json_t *admission_describe(struct console *console, struct api_call *c);
json_t *admission_log_in(struct console *console, struct api_call *c);
json_t *admission_log_out(struct console *console, struct api_call *c);

#endif
