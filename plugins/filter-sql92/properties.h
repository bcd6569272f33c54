/* Finds what the message at hand has of the properties that a program names. */
#ifndef SQL92_PROPERTIES_H
#define SQL92_PROPERTIES_H

#include "program.h"

void sql_property_find(struct mosaic_selector *program, struct property *property);

/* Its value, which is looked for when a run first needs it. */
static inline struct text *sql_property(struct mosaic_selector *program, struct property *property)
{
	if (property->run != program->run)
		sql_property_find(program, property);
	return &property->value;
}

#endif
