/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/suggest.h"

#include <ctype.h>
#include <string.h>

#define WORD_BYTES_MAX 40 /* no name is longer */
#define PREFIX_BYTES_MIN 3

struct closest_match {
	const char *typed;
	const char *best;
	size_t best_distance;
};

static size_t smaller(size_t a, size_t b)
{
	return a < b ? a : b;
}

/* The number of letters to add, drop, change or swap. */
static size_t distance(const char *a, const char *b)
{
	size_t cost[WORD_BYTES_MAX + 1][WORD_BYTES_MAX + 1];
	size_t rows = strlen(a), columns = strlen(b);

	if (rows > WORD_BYTES_MAX || columns > WORD_BYTES_MAX)
		return WORD_BYTES_MAX;
	for (size_t i = 0; i <= rows; i++)
		for (size_t j = 0; j <= columns; j++) {
			bool differs = i && j && tolower((unsigned char)a[i - 1]) != b[j - 1];

			cost[i][j] = i + j;
			if (i && j)
				cost[i][j] = smaller(cost[i - 1][j - 1] + differs,
						     smaller(cost[i - 1][j], cost[i][j - 1]) + 1);
			if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
				cost[i][j] = smaller(cost[i][j], cost[i - 2][j - 2] + 1);
		}
	return cost[rows][columns];
}

static void consider(struct closest_match *search, const char *word, const char *suggestion)
{
	size_t size = strlen(search->typed), found = distance(search->typed, word);
	size_t limit = size / 3 + (size == 2);

	if (size >= PREFIX_BYTES_MIN && !strncmp(word, search->typed, size))
		found = smaller(found, limit);
	if (found > limit || (search->best && found >= search->best_distance))
		return;
	search->best = suggestion;
	search->best_distance = found;
}

const char *suggest_command(const struct command *group, const char *word)
{
	struct closest_match search = {.typed = word};
	const struct command *command;

	for (size_t i = 0; (command = command_at(i)); i++) {
		const struct command alias = {.name = command->aliases ? command->aliases : ""};

		if (command_word_in(command, group))
			consider(&search, command_word_in(command, group), command->name);
		if (command_word_in(&alias, group))
			consider(&search, command_word_in(&alias, group), command->name);
	}
	for (size_t i = 0; !group && (command = command_at(i)); i++)
		if (strchr(command->name, ' '))
			consider(&search, strchr(command->name, ' ') + 1, command->name);
	return search.best;
}

const char *suggest_flag(const struct command *command, const char *word)
{
	struct closest_match search = {.typed = word + strspn(word, "-")};
	const struct command_flag *flag;

	for (size_t i = 0; (flag = command_flag_at(command, i)); i++)
		if (flag->help)
			consider(&search, flag->name + 2, flag->name);
	return search.best;
}
