/* SPDX-License-Identifier: Apache-2.0 */
/* config_names.c - which options there are, and which one was meant. */
#include "shim/app/config/config_internal.h"

#include "shim/app/config/config_values.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define NAME_BYTES_MAX 64 /* of an option; longer ones are like none */

const struct option config_options[CONFIG_OPTION_COUNT] = {
#define OPTION_ROW(flag, field, kind, fallback, help)                                              \
	{flag, kind, offsetof(struct config, field), fallback, help},
	SERVE_OPTIONS(OPTION_ROW)
#undef OPTION_ROW
};

#define OPTION_NAME(name, field, kind, fallback, help) {(name), .is_bool = (kind) == BOOL},
#define IGNORED_NAME(name, is_alone) {(name), .is_bool = (is_alone)},
#define RENAMED_NAME(flag, is_bool, successor, value) {flag, is_bool, successor, value},

const struct config_name config_names[CONFIG_NAME_COUNT] = {
	SERVE_OPTIONS(OPTION_NAME) IGNORED_OPTIONS(IGNORED_NAME) RENAMED_OPTIONS(RENAMED_NAME)};

const struct option *config_find(const char *flag)
{
	for (size_t i = 0; i < CONFIG_OPTION_COUNT; i++)
		if (!strcmp(config_options[i].flag, flag))
			return &config_options[i];
	return NULL;
}

const struct config_name *config_find_name(const char *flag)
{
	for (size_t i = 0; i < CONFIG_NAME_COUNT; i++)
		if (!strcmp(config_names[i].flag, flag))
			return &config_names[i];
	return NULL;
}

const char *config_canonical(const char *text)
{
	for (size_t i = 0; i < CONFIG_NAME_COUNT; i++)
		if (!strcasecmp(text, config_names[i].flag))
			return config_names[i].flag;
	return text;
}

const char *config_flag(enum config_option option)
{
	return config_options[option].flag;
}

void config_variable(const char *flag, char *name, size_t name_bytes)
{
	size_t used = (size_t)snprintf(name, name_bytes, "ETCD_");

	for (; *flag && used + 1 < name_bytes; flag++)
		name[used++] = *flag == '-' ? '_' : (char)toupper((unsigned char)*flag);
	name[used] = 0;
}

/* --- which one was meant ---------------------------------------------------------------------- */

static size_t least(size_t a, size_t b)
{
	return a < b ? a : b;
}

size_t config_name_distance(const char *a, const char *b)
{
	size_t cost[NAME_BYTES_MAX + 1][NAME_BYTES_MAX + 1];
	size_t rows = strlen(a), columns = strlen(b);

	if (rows > NAME_BYTES_MAX || columns > NAME_BYTES_MAX)
		return SIZE_MAX;
	for (size_t i = 0; i <= rows; i++)
		for (size_t j = 0; j <= columns; j++) {
			int letter = i ? tolower((unsigned char)a[i - 1]) : 0;
			bool differs = j && (letter == '_' ? '-' : letter) != b[j - 1];

			cost[i][j] = i + j;
			if (i && j)
				cost[i][j] = least(cost[i - 1][j - 1] + differs,
						   least(cost[i - 1][j], cost[i][j - 1]) + 1);
			if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
				cost[i][j] = least(cost[i][j], cost[i - 2][j - 2] + 1);
		}
	return cost[rows][columns];
}

const char *config_nearest(const char *flag)
{
	size_t nearest = strlen(flag) / 3 + 1; /* farther away is a guess, not a slip */
	const char *found = NULL;

	for (size_t i = 0; i < CONFIG_NAME_COUNT; i++) {
		size_t far = config_name_distance(flag, config_names[i].flag);

		if (far < nearest) {
			nearest = far;
			found = config_names[i].flag;
		}
	}
	return found;
}
