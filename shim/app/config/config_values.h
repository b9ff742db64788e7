/* SPDX-License-Identifier: Apache-2.0 */
/* config_values.h - texts as values, by the rules of Go's flags and of the YAML that etcd reads.
 * What either of them takes is taken wherever it stands. */
#ifndef SHIM_APP_CONFIG_CONFIG_VALUES_H
#define SHIM_APP_CONFIG_CONFIG_VALUES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Go's duration syntax: "1h30m", "100ms", "0"; false when it is not one. */
bool duration_parse(const char *text, int64_t *ret_ns);

/* true, false, yes, no, on, off, 1, 0 and their first letters. */
bool bool_parse(const char *text, bool *ret_value);

/* What a text has and hardly was to have. */
struct text_oddity {
	const char *what; /* "quotes, which count as part of it" */
	const char *mend;
	bool is_outside; /* in front of what was meant, or behind it */
};
/* False: it is as people mean it. */
bool text_oddity(const char *text, struct text_oddity *ret_oddity);

/* A whole number: 8589934592, 8_589_934_592, 0x200000000, 8e9; 010 is octal. */
bool int_parse(const char *text, int64_t least, int64_t most, int64_t *ret_value);

/* The number of letters to add, drop, change or swap to turn the typed word `a` into the name `b`.
 * Capitals and "_" count as small letters and "-".  SIZE_MAX: the word is too long for a name. */
size_t config_name_distance(const char *a, const char *b);

#endif
