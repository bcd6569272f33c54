/* A compiled condition: the steps of a stack machine, with all the memory that a run needs. */
#ifndef SQL92_PROGRAM_H
#define SQL92_PROGRAM_H

#include "text.h"
#include <mosaic/filter.h>
#include <stdbool.h>

enum value_type {
	V_FALSE,
	V_TRUE,
	V_NULL,
	V_ERROR, /* where Apache's evaluator throws: unless it is skipped, nothing matches */
	V_TEXT,
	V_INT, /* of 32 bits: a text that is compared with it must fit these too */
	V_LONG,
	V_DOUBLE
};

struct value {
	enum value_type type;
	union {
		int64_t integer;
		double real;
		struct text *text;
	};
};

static inline double sql_real(struct value number)
{
	return number.type == V_DOUBLE ? number.real : (double)number.integer;
}

/* How two values compare; `<=` is BELOW | SAME. */
enum order { BELOW = 1, SAME = 2, ABOVE = 4 };

enum op {
	/* push a value */
	OP_CONSTANT,
	OP_IN,    /* whether the property is one of n sorted texts; the value is the first */
	OP_RANGE, /* whether it is an integer of the value's type, from the value to `highest` */
	OP_PROPERTY,
	/* replace the value on top */
	OP_NEGATE, OP_NOT, OP_IS_NULL,
	OP_CONDITION, /* a property that stands where a condition belongs */
	OP_CONTAINS, OP_STARTSWITH, OP_ENDSWITH, /* n: 1 behind NOT */
	/* go on at step n if the value on top decides the AND or OR alone */
	OP_SKIP_AND, OP_SKIP_OR,
	/* replace two values */
	OP_AND, OP_OR, OP_EQUAL,
	OP_ORDER, /* n: bits of enum order */
	/* replaces three */
	OP_BETWEEN
};

struct property {
	const struct text *name;
	uint64_t run; /* the one whose message has this value */
	struct text value;
};

struct step {
	enum op op;
	uint32_t n;
	struct value value;
	int64_t highest;
	union {
		const struct text *name;
		struct property *property; /* after sql_program_link() */
	};
};

/* The condition is its conjuncts with AND between them. It is TRUE if each of them is, so they may
 * be tried in any order. */
struct conjunct {
	const struct step *begin, *end;
	const struct conjunct *next; /* in a ring */
};

struct mosaic_selector {
	const struct mosaic_host *host;
	size_t allocated; /* bytes, all told */
	struct step *steps;
	struct text *texts; /* literals and names, in the order of the expression */
	uint8_t *bytes;     /* of those */
	uint32_t n_steps, n_texts, n_bytes, n_names;
	struct text *names;    /* sorted, each once */
	bool begins_name[256]; /* most other properties are told by their first byte */
	struct conjunct *conjuncts;
	const struct conjunct *first; /* it refused the last message, so it may refuse the next */
	/* of the message at hand */
	uint64_t run;                /* counts messages */
	struct mosaic_slice pairs;   /* its properties as they are stored */
	struct property *properties; /* one for each name */
	struct value *stack;         /* the first value is at [1] */
};

/* Without steps, and with room for all that the expression can need. NULL: no memory. */
struct mosaic_selector *sql_program_create(const struct mosaic_host *host,
					   struct mosaic_slice expression);
/* Adds a step. A property that is compared with literals, as most are, becomes one step. */
void sql_program_add(struct mosaic_selector *program, struct step step);
/* When all steps are there: joins them with the properties. False: no memory. */
bool sql_program_link(struct mosaic_selector *program);
void sql_program_destroy(struct mosaic_selector *program);

#endif
