#include "text.h"
#include <stdlib.h>

static int compare_texts(const void *a, const void *b)
{
	return sql_text_compare(a, b);
}

void sql_texts_sort(struct text *texts, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		texts[i].key = sql_text_key(texts[i].bytes);
	qsort(texts, n, sizeof(*texts), compare_texts);
}
