/* SPDX-License-Identifier: Apache-2.0 */
/* config_assignments.c - the meaning of the assignments in an environment file.
 *
 * Debian's unit runs `/usr/bin/etcd $DAEMON_ARGS` with the file as its environment, so the file
 * holds both flags and ETCD_* variables.  Every assignment either sets an option or gets a warning.
 * These warnings never repeat a value, because it may be a password. */
#include "shim/app/config/config_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WHITESPACE " \t\n\r"
#define NAME_BYTES 128

struct assignments {
	struct config *config;
	struct findings *findings;
	const struct assignment *list;
	size_t count;
};

static const char *value_of(const struct assignment *assignment)
{
	return strchr(assignment->text, '=') + 1;
}

/* --- flags ------------------------------------------------------------------------------------ */

/* Cuts the next word out of *text, as systemd splits $NAME in ExecStart=: quotes group and are
 * removed, and a backslash escapes the next character, even in single quotes.  NULL: no word. */
static char *cut_word(char **text, bool *has_open_quote)
{
	char *word = *text + strspn(*text, WHITESPACE), *from = word, *to = word;
	char quote = 0;

	if (!*word)
		return NULL;
	for (; *from && (quote || !strchr(WHITESPACE, *from)); from++) {
		if (*from == '\\') {
			if (from[1])
				*to++ = *++from;
		} else if (*from == quote) {
			quote = 0;
		} else if (!quote && (*from == '"' || *from == '\'')) {
			quote = *from;
		} else {
			*to++ = *from;
		}
	}
	*text = *from ? from + 1 : from;
	*to = 0;
	*has_open_quote |= quote != 0;
	return word;
}

static bool take_flags(const struct assignments *all, const struct assignment *assignment)
{
	const struct written *place = WRITTEN_LINE(assignment->line);
	char *text = strdup(value_of(assignment)), *rest = text;
	char **words = text ? calloc(strlen(text) / 2 + 2, sizeof(*words)) : NULL;
	bool ok = words, has_open_quote = false;
	int count = 0;

	while (ok && (words[count] = cut_word(&rest, &has_open_quote)))
		count++;
	if (has_open_quote)
		config_warn(all->config, place, all->findings, "close the quote",
			    "a quote inside " FLAGS_VARIABLE " is not closed, so the flags after it"
			    " are part of one value");
	config_take_flags(all->config, count, words, place->origin, all->findings);
	free(words);
	free(text);
	return ok;
}

/* --- assignments without effect --------------------------------------------------------------- */

/* The next assignment to the same variable; NULL: this is the last one. */
static const struct assignment *find_later(const struct assignments *all,
					   const struct assignment *assignment)
{
	size_t size = (size_t)(value_of(assignment) - assignment->text);

	for (const struct assignment *later = assignment + 1; later < all->list + all->count;
	     later++)
		if (!strncmp(later->text, assignment->text, size))
			return later;
	return NULL;
}

static const struct config_name *find_by_variable(const char *name)
{
	char variable[NAME_BYTES];

	for (size_t i = 0; i < CONFIG_NAME_COUNT; i++) {
		config_variable(config_names[i].flag, variable, sizeof(variable));
		if (!strcmp(name, variable))
			return &config_names[i];
	}
	return NULL;
}

static void warn_of_unknown(const struct assignments *all, const struct written *written)
{
	char mend[NAME_BYTES + 32] = "if kedge needs it, set it in the environment of the service";

	if (written->value[strspn(written->value, WHITESPACE)] == '-') {
		config_warn(all->config, written, all->findings,
			    "if your etcd was started with them, move them to " FLAGS_VARIABLE,
			    "these flags are ignored, because Debian's etcd service does not pass"
			    " this variable to etcd");
		return;
	}
	config_suggest_variable(written->name, mend, sizeof(mend));
	config_warn(all->config, written, all->findings, mend,
		    "this variable is not an option and is ignored");
}

/* Call this after the flags have been taken. */
static void warn_if_unused(const struct assignments *all, const struct assignment *assignment)
{
	const struct assignment *later = find_later(all, assignment);
	struct written written = *WRITTEN_LINE(assignment->line);
	const struct config_name *known;
	const struct option *option;
	char name[NAME_BYTES];

	snprintf(name, sizeof(name), "%.*s", (int)strcspn(assignment->text, "="), assignment->text);
	written.name = name;
	written.value = value_of(assignment);
	if (!written.value[0])
		return;
	known = find_by_variable(name);
	option = known ? config_find(known->flag) : NULL;
	if (later)
		config_warn(all->config, &written, all->findings, "keep one of them",
			    "this value is ignored, because line %zu sets the variable again",
			    later->line);
	else if (!known && strcmp(name, FLAGS_VARIABLE) != 0)
		warn_of_unknown(all, &written);
	else if (option && all->config->origins[option - config_options].from == CONFIG_FROM_FILE)
		config_warn(all->config, &written, all->findings, "keep one of them",
			    "this value is ignored, because " FLAGS_VARIABLE " sets --%s",
			    option->flag);
}

/* --- the whole file --------------------------------------------------------------------------- */

bool config_take_assignments(struct config *config, const struct assignment *list, size_t count,
			     struct findings *findings)
{
	const struct assignments all = {config, findings, list, count};
	char **environment = calloc(count + 1, sizeof(*environment));
	const struct assignment *flags = NULL;
	bool ok;

	if (!environment)
		return false;
	/* The last assignment to a variable wins, and a lookup finds the first match. */
	for (size_t i = 0; i < count; i++) {
		environment[count - 1 - i] = list[i].text;
		if (!strncmp(list[i].text, FLAGS_VARIABLE "=", sizeof(FLAGS_VARIABLE)))
			flags = &list[i];
	}
	ok = !flags || take_flags(&all, flags);
	/* Each check takes time, and findings beyond FINDINGS_MAX are not shown. */
	for (size_t i = 0; i < count && findings->count < FINDINGS_MAX; i++)
		warn_if_unused(&all, &list[i]);
	config_take_variables(config, environment, findings);
	free(environment);
	return ok;
}
