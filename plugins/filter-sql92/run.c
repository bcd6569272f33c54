/*
 * Every property is text, and a missing one is NULL. Text that is compared with a number is read as
 * a number of that type; if it is none, the result is V_ERROR. Where this is odd it is so in
 * RocketMQ (ComparisonExpression, 5.3.3): a consumer must get the same messages from both.
 */
#include "run.h"
#include "number.h"
#include "properties.h"
#include <math.h>
#include <string.h>
#include <strings.h>

#define STEP_NS 4
#define NO_ORDER 0u /* a text was not the number that it had to be */

/* ---- three-valued logic ---- */

static enum value_type truth(bool is_true)
{
	return is_true ? V_TRUE : V_FALSE;
}

static bool is_truth(enum value_type type)
{
	return type == V_TRUE || type == V_FALSE;
}

static bool is_unknown(enum value_type type)
{
	return type == V_NULL || type == V_ERROR;
}

/* `winner` is V_FALSE for AND and V_TRUE for OR. */
static bool decides(enum value_type side, enum value_type winner)
{
	return side == winner || side == V_ERROR;
}

static enum value_type join(enum value_type a, enum value_type b, enum value_type winner)
{
	return decides(a, winner) || (a == V_NULL && !decides(b, winner)) ? a : b;
}

/* ---- comparing ---- */

static ALWAYS_INLINE bool is_integer(struct text *t, enum value_type type)
{
	if (t->as_integer == UNREAD)
		t->as_integer = sql_read_integer(t->bytes, &t->integer) ? IS_NUMBER : IS_NO_NUMBER;
	return t->as_integer == IS_NUMBER &&
	       (type == V_LONG || (t->integer >= INT32_MIN && t->integer <= INT32_MAX));
}

/* Makes a text a number of this type. False: it is none. */
static bool convert(struct value *v, enum value_type type)
{
	struct text *t = v->text;
	v->type = type;
	if (type == V_DOUBLE) {
		if (t->as_double == UNREAD)
			t->as_double =
				sql_read_double(t->bytes, &t->real) ? IS_NUMBER : IS_NO_NUMBER;
		v->real = t->real;
		return t->as_double == IS_NUMBER;
	}
	bool fits = is_integer(t, type);
	v->integer = t->integer;
	return fits;
}

static uint32_t order_of_integers(int64_t a, int64_t b)
{
	return a < b ? BELOW : a > b ? ABOVE : SAME;
}

/* As Java's Double.compare: NaN is the greatest of all, and -0.0 is below 0.0. */
static uint32_t order_of_doubles(double a, double b)
{
	if (isnan(a) || isnan(b))
		return order_of_integers(!isnan(b), !isnan(a));
	return a < b ? BELOW : a > b ? ABOVE : order_of_integers(!signbit(a), !signbit(b));
}

/* Of numbers and texts, as numbers. */
static uint32_t order_of(struct value a, struct value b)
{
	if (a.type == V_TEXT && !convert(&a, b.type == V_TEXT ? V_DOUBLE : b.type))
		return NO_ORDER;
	if (b.type == V_TEXT && !convert(&b, a.type))
		return NO_ORDER;
	return a.type == V_DOUBLE || b.type == V_DOUBLE ? order_of_doubles(sql_real(a), sql_real(b))
							: order_of_integers(a.integer, b.integer);
}

static enum value_type ordered(struct value a, struct value b, uint32_t wanted)
{
	if (is_unknown(a.type) || is_unknown(b.type))
		return is_unknown(a.type) ? a.type : b.type;
	uint32_t order = order_of(a, b);
	return order == NO_ORDER ? V_ERROR : truth(order & wanted);
}

static bool is_same(struct mosaic_slice a, struct mosaic_slice b, uint32_t *cost)
{
	*cost += (uint32_t)a.len / 16;
	return a.len == b.len && memcmp(a.ptr, b.ptr, a.len) == 0;
}

static bool says_true(struct mosaic_slice text)
{
	return text.len == 4 && strncasecmp((const char *)text.ptr, "true", 4) == 0;
}

/* The sides are not alike: NULL = 1 is NULL, but 1 = NULL is FALSE. */
static enum value_type equal(struct value a, struct value b, uint32_t *cost)
{
	if (a.type == V_TEXT && b.type == V_TEXT)
		return truth(is_same(a.text->bytes, b.text->bytes, cost));
	if (a.type == V_ERROR || b.type == V_ERROR || (is_truth(a.type) && b.type == V_TEXT))
		return V_ERROR;
	if (a.type == V_NULL && b.type != V_NULL)
		return V_NULL;
	if (a.type == V_TEXT && is_truth(b.type))
		a.type = truth(says_true(a.text->bytes));
	if (is_truth(a.type) || is_truth(b.type) || b.type == V_NULL)
		return truth(a.type == b.type);
	return ordered(a, b, SAME);
}

/* With or without NOT, it is FALSE for a missing property and for an empty string. */
static enum value_type search(const struct step *s, struct value v, uint32_t *cost)
{
	struct mosaic_slice part = s->value.text->bytes;
	if (part.len == 0 || v.type != V_TEXT)
		return part.len > 0 && v.type == V_ERROR ? V_ERROR : V_FALSE;
	struct mosaic_slice text = v.text->bytes;
	bool is_found = text.len >= part.len;
	if (is_found && s->op == OP_CONTAINS) {
		*cost += (uint32_t)text.len;
		is_found = memmem(text.ptr, text.len, part.ptr, part.len) != NULL;
	} else if (is_found) {
		size_t at = s->op == OP_ENDSWITH ? text.len - part.len : 0;
		is_found = is_same((struct mosaic_slice){ text.ptr + at, part.len }, part, cost);
	}
	return truth(is_found != (s->n != 0));
}

/* OP_IN or OP_RANGE. */
static ALWAYS_INLINE enum value_type test(struct mosaic_selector *p, const struct step *s)
{
	struct text *t = sql_property(p, s->property);
	if (!t->bytes.ptr)
		return V_NULL;
	if (s->op == OP_IN)
		return truth(sql_texts_find(s->value.text, s->n, t->bytes) < s->n);
	if (!is_integer(t, s->value.type))
		return V_ERROR;
	return truth(t->integer >= s->value.integer && t->integer <= s->highest);
}

/* Only numbers have a negative, and a property is text. */
static void negate(struct value *v)
{
	if (v->type == V_DOUBLE)
		v->real = -v->real;
	else if (v->type == V_INT || v->type == V_LONG)
		v->integer = -v->integer;
	else if (v->type != V_ERROR)
		v->type = V_NULL;
}

/* ---- the machine ---- */

/* A step that pushes a value. */
static void push(struct mosaic_selector *p, const struct step *s, struct value *to)
{
	if (s->op == OP_CONSTANT) {
		*to = s->value;
	} else if (s->op == OP_PROPERTY) {
		to->text = sql_property(p, s->property);
		to->type = to->text->bytes.ptr ? V_TEXT : V_NULL;
	} else {
		to->type = test(p, s);
	}
}

/* A step that replaces values. Returns the new top of the stack. */
static struct value *replace(const struct step *s, struct value *top, uint32_t *cost)
{
	switch (s->op) {
	case OP_NEGATE:
		negate(top);
		return top;
	case OP_NOT:
		top->type = is_unknown(top->type) ? top->type : truth(top->type == V_FALSE);
		return top;
	case OP_IS_NULL:
		top->type = top->type == V_ERROR ? V_ERROR : truth(top->type == V_NULL);
		return top;
	case OP_CONDITION: /* even the text "true" is not TRUE */
		top->type = top->type == V_NULL ? V_NULL : V_FALSE;
		return top;
	case OP_AND:
	case OP_OR:
		top[-1].type = join(top[-1].type, top->type, truth(s->op == OP_OR));
		return top - 1;
	case OP_EQUAL:
		top[-1].type = equal(top[-1], *top, cost);
		return top - 1;
	case OP_ORDER:
		top[-1].type = ordered(top[-1], *top, s->n);
		return top - 1;
	case OP_BETWEEN:
		top[-2].type = join(ordered(top[-2], top[-1], ABOVE | SAME),
				    ordered(top[-2], *top, BELOW | SAME), V_FALSE);
		return top - 2;
	default:
		top->type = search(s, *top, cost);
		return top;
	}
}

static NOINLINE enum value_type run_steps(struct mosaic_selector *p, const struct conjunct *c,
					  uint32_t *cost)
{
	struct value *top = p->stack;
	for (const struct step *s = c->begin; s < c->end; s++) {
		if (s->op <= OP_PROPERTY)
			push(p, s, ++top);
		else if (s->op != OP_SKIP_AND && s->op != OP_SKIP_OR)
			top = replace(s, top, cost);
		else if (decides(top->type, truth(s->op == OP_SKIP_OR)))
			s = &p->steps[s->n - 1];
	}
	return top->type;
}

bool sql_run(struct mosaic_selector *p, struct mosaic_candidate *message)
{
	const struct conjunct *c = p->first;
	p->run++;
	p->pairs = message->properties;
	message->cost = p->n_steps * STEP_NS + p->n_bytes / 16;
	do {
		bool is_test = c->begin + 1 == c->end && c->begin->property; /* needs no stack */
		if ((is_test ? test(p, c->begin) : run_steps(p, c, &message->cost)) != V_TRUE) {
			p->first = c;
			return false;
		}
	} while ((c = c->next) != p->first);
	return true;
}
