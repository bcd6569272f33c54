/*
 * An answer to a change of topics or groups leaves after the change is on disk. For topics it also
 * waits until the NameServers know (at most a second), as Apache's broker does. Request handlers
 * change the table and end with this. All [core].
 */
#ifndef HANDLERS_ANSWER_WHEN_SAVED_H
#define HANDLERS_ANSWER_WHEN_SAVED_H

#include "handlers/control.h"

/* Answers 0 when the document is saved, 1 with the reason when that fails. */
void answer_when_saved(struct control *c, const struct request *req, struct document *document);

#endif
