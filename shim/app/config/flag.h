/* SPDX-License-Identifier: Apache-2.0 */
/* flag.h - the flags of verbs: "--flag value" or "--flag=value". */
#ifndef SHIM_APP_CONFIG_FLAG_H
#define SHIM_APP_CONFIG_FLAG_H

#include <stdbool.h>
#include <stdint.h>

/* The value, with *i moved on to it; NULL when args[*i] is another flag, or has none. */
const char *flag_value(int count, char **args, int *i, const char *flag);

/* A row of a table, which ends with an empty one: a flag with a value, or one without. */
struct flag {
	const char *name;
	const char **value;
	bool *is_said;
};

/* Takes args[*i], with its value, if the table has it. */
bool flag_take(int count, char **args, int *i, const struct flag *flags);

#endif
