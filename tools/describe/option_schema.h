/* Describes an option as JSON Schema. */
#ifndef DESCRIBE_OPTION_SCHEMA_H
#define DESCRIBE_OPTION_SCHEMA_H

#include "config/options.h"

/* The schema of one option's value; VALUE_OBJECT gives a plain object. The caller owns it. */
json_t *options_schema(const struct mosaic_option *option);

#endif
