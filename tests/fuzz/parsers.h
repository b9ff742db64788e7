/* SPDX-License-Identifier: Apache-2.0 */
/* parsers.h - lets many small parsers share one fuzz target.
 *
 * The first line of an input names the parser, and the rest is what it reads.  The fuzzer does not
 * guess names, so each parser needs a seed in the corpus.  FUZZ_PARSERS=NAME,NAME in the
 * environment limits a run to those parsers. */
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

/* Begins the definition of a function's replacement.  tests/programs.mk finds these lines. */
#define WRAP(name, type, ...) \
	__typeof__(name) __real_##name, __wrap_##name; \
	type __wrap_##name(__VA_ARGS__)

static inline bool fuzz_parser_is_selected(struct bytes name)
{
	const char *names = getenv("FUZZ_PARSERS");

	for (struct bytes rest = bytes_of_string(names ? names : ""); rest.size;)
		if (bytes_equal(slice_cut(&rest, ','), name))
			return true;
	return !names || !names[0];
}

/* `parser` is a table that ends with an empty row. */
static inline void fuzz_parsers_run(const struct fuzz_parser *parser, struct bytes input)
{
	const struct bytes name = slice_cut(&input, '\n');

	if (!fuzz_parser_is_selected(name))
		return;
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
