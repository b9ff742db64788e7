/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/suggest.h"

#include "shim/app/config/config_values.h"

#include <string.h>

#define PREFIX_BYTES_MIN 3

struct closest_match {
	const char *typed;
	const char *best;
	size_t best_distance;
};

static void consider(struct closest_match *search, const char *word, const char *suggestion)
{
	size_t size = strlen(search->typed), found = config_name_distance(search->typed, word);
	size_t limit = size / 3 + (size == 2);

	if (size >= PREFIX_BYTES_MIN && !strncmp(word, search->typed, size) && found > limit)
		found = limit;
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
