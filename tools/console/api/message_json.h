/* Messages as the API returns them. The caller owns each result. */
#ifndef TOOLS_CONSOLE_MESSAGE_JSON_H
#define TOOLS_CONSOLE_MESSAGE_JSON_H

#include "console/api/call.h"

/* Returns a row of a list, with the beginning of the body as printable text. */
json_t *message_row(struct api_call *c, struct admin_broker *b, const struct message *m);
/* Returns the row, the properties, and up to `body_max` bytes of the body in hexadecimal. */
json_t *message_details(struct api_call *c, struct admin_broker *b, const struct message *m,
			size_t body_max);

#endif
