/*
 * Objects that can be asked what they are. A struct that lives long and comes back as a void * has
 * a member `magic`: a word of its own while it lives, 0 afterwards. Who gets the void * takes it
 * with OBJECT_OF: a wrong pointer, or one to what was freed, ends the process at the door that it
 * came through, and not where its numbers are believed.
 */
#ifndef BASE_OBJECT_H
#define BASE_OBJECT_H

#include "base/compiler.h"

/* Four letters, which a dump of the memory shows: OBJECT_WORD('p', 'e', 'e', 'r') */
#define OBJECT_WORD(a, b, c, d)                                                                   \
	((uint32_t)(a) | (uint32_t)(b) << 8 | (uint32_t)(c) << 16 | (uint32_t)(d) << 24)

/* struct peer *peer = OBJECT_OF(user, peer, PEER_MAGIC); */
#define OBJECT_OF(pointer, tag, word)                                                             \
	({                                                                                        \
		struct tag *object_ = (pointer);                                                  \
		OBJECT_CHECK(object_, tag, word);                                                 \
		object_;                                                                          \
	})

/* The same for what has its type, but perhaps not its life any more. */
#define OBJECT_CHECK(object, tag, word)                                                           \
	do {                                                                                      \
		if (UNLIKELY(!(object) || (object)->magic != (word)))                             \
			assert_failed("this is a living struct " #tag, __FILE__, __LINE__);       \
	} while (0)

#endif
