#include "wire/language.h"
#include "base/short.h"

/* Padded with zeros, so that a name can be compared as one word. */
static const char language_names[LANGUAGE_COUNT][8] = {
	"JAVA", "CPP", "DOTNET", "PYTHON", "DELPHI", "ERLANG", "RUBY",
	"OTHER", "HTTP", "GO", "PHP", "OMS", "RUST", "NODE_JS"
};

const char *language_name(uint8_t language)
{
	return language_names[language < LANGUAGE_COUNT ? language : LANGUAGE_OTHER];
}

static __attribute__((noinline)) uint8_t language_in_any_case(struct mosaic_slice name)
{
	for (uint8_t i = 0; i < LANGUAGE_COUNT; i++)
		if (slice_is_nocase(name, language_names[i]))
			return i;
	return LANGUAGE_OTHER;
}

uint8_t language_of_name(struct mosaic_slice name)
{
	if (name.len == 0 || name.len >= 8 || name.ptr[name.len - 1] == 0)
		return LANGUAGE_OTHER;
	uint64_t word = short_word(name.ptr, name.len) << 8 * (8 - name.len);
	for (uint8_t i = 0; i < LANGUAGE_COUNT; i++)
		if (get_be64((const uint8_t *)language_names[i]) == word)
			return i;
	return language_in_any_case(name);
}
