/* A file of its own, so that the linker leaves it out where somebody else has these functions. */
#include "base/last_words.h"

/* The only global of the core that changes: an assertion knows its thread, and nothing else. */
static _Thread_local const struct witness *witness_of_thread;

void last_words_witness(const struct witness *witness)
{
	witness_of_thread = witness;
}

void last_words_tell(void)
{
	const struct witness *witness = witness_of_thread;
	struct last_words w;
	witness_of_thread = NULL; /* he may fail too, and is not asked again */
	if (witness)
		witness->tell(witness->ctx, &w);
}
