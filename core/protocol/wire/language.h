/* The languages of clients, as headers name them. */
#ifndef WIRE_LANGUAGE_H
#define WIRE_LANGUAGE_H

#include "base/slice.h"

/* LanguageCode of 5.3.3 */
enum language {
	LANGUAGE_JAVA = 0, LANGUAGE_CPP, LANGUAGE_DOTNET, LANGUAGE_PYTHON, LANGUAGE_DELPHI,
	LANGUAGE_ERLANG, LANGUAGE_RUBY, LANGUAGE_OTHER, LANGUAGE_HTTP, LANGUAGE_GO, LANGUAGE_PHP,
	LANGUAGE_OMS, LANGUAGE_RUST, LANGUAGE_NODE_JS, LANGUAGE_COUNT
};

const char *language_name(uint8_t language);         /* "JAVA" ... */
uint8_t language_of_name(struct mosaic_slice name); /* in any case; LANGUAGE_OTHER when unknown */

#endif
