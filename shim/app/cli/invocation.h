/* SPDX-License-Identifier: Apache-2.0 */
/* invocation.h - a command line after validation, as the handler of a command receives it.
 *
 * Flags appear under their declared names, whichever alias the user typed.  Values have been
 * checked against the declaration in shim/app/commands.  A boolean flag that is false is absent.
 * Ownership: the strings belong to the program's arguments or to the command table. */
#ifndef SHIM_APP_CLI_INVOCATION_H
#define SHIM_APP_CLI_INVOCATION_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define INVOCATION_FLAGS_MAX 64	       /* more than any command declares, with repetitions */
#define INVOCATION_SERVE_WORDS_MAX 256 /* every flag of `kedge serve` once, with its value */
#define INVOCATION_ARGUMENTS_MAX 128 /* after the first one */

enum output_format { OUTPUT_TEXT, OUTPUT_JSON, OUTPUT_YAML };

struct given_flag {
	const char *name;
	const char *sent_as; /* the name that the server knows */
	const char *value;   /* NULL: a boolean flag that is true */
};

/* The data directory and the control socket that a command acts on; see location.h. */
struct location {
	char data_dir[PATH_MAX];
	char control_socket[PATH_MAX + 16];
	bool is_service; /* the directory is that of the installed service */
};

struct invocation {
	const char *command; /* "pair promote" */
	const char *request; /* the words that name the command on the control socket */
	char *argument;	     /* NULL: none was given */
	const char *more_arguments[INVOCATION_ARGUMENTS_MAX]; /* with the trait LIKE_KUBECTL */
	size_t more_argument_count;
	struct given_flag flags[INVOCATION_FLAGS_MAX]; /* without those that the fields cover */
	size_t flag_count;
	char *serve_words[INVOCATION_SERVE_WORDS_MAX]; /* flags of `kedge serve`, unparsed */
	int serve_word_count;
	char **program; /* the command line after "--", which ends with NULL; NULL: none */
	enum output_format format;
	struct location location;
};

bool invocation_has(const struct invocation *call, const char *flag);
/* NULL: the flag was not given. */
const char *invocation_text(const struct invocation *call, const char *flag);
/* 0: the flag was not given. */
int64_t invocation_number(const struct invocation *call, const char *flag);
/* Stores up to `count_max` values of a repeatable flag, and returns how many. */
size_t invocation_list(const struct invocation *call, const char *flag, const char **ret_values,
		       size_t count_max);
void invocation_remove(struct invocation *call, const char *flag);

#endif
