/* Response remarks that the command-line tools recognize. */
#ifndef WIRE_REMARKS_H
#define WIRE_REMARKS_H

/* Accompanies QUERY_NOT_FOUND, the code that clients expect from a broker without a key index. */
#define REMARK_NO_INDEX                                                                            \
	"this broker has no key index: the option \"index\" is off, or its store plugin does not " \
	"support one"

#endif
