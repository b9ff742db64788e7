/* SPDX-License-Identifier: Apache-2.0 */
/* parsers.h - lets many small parsers share one fuzz target.
 *
 * The first line of an input names the parser, and the rest is what it reads.  The fuzzer does not
 * guess names, so each parser needs a seed in the corpus. */
#ifndef TESTS_FUZZ_PARSERS_H
#define TESTS_FUZZ_PARSERS_H

#include "shim/base/slice.h"
#include "tests/fuzz/fuzz.h"

#include <jansson.h>
#include <stdlib.h>

/* One of the functions is set.  Its argument has no spare bytes that could hide an overrun. */
struct fuzz_parser {
	const char *name;
	void (*of_bytes)(struct bytes bytes);
	void (*of_string)(char *text);
	void (*of_json)(const json_t *json);
};

/* `parser` is a table that ends with an empty row. */
static inline void fuzz_parsers_run(const struct fuzz_parser *parser, struct bytes input)
{
	const struct bytes name = slice_cut(&input, '\n');

	while (parser->name && !slice_is(name, parser->name))
		parser++;
	if (parser->of_bytes) {
		parser->of_bytes(input);
	} else if (parser->of_string) {
		char *text = strndup((const char *)input.data, input.size);

		fuzz_must(text);
		parser->of_string(text);
		free(text);
	} else if (parser->of_json) {
		json_t *json = json_loadb((const char *)input.data, input.size, 0, NULL);

		parser->of_json(json);
		json_decref(json);
	}
}

#endif
