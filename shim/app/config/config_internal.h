/* SPDX-License-Identifier: Apache-2.0 */
/* config_internal.h - what the files of the configuration share. */
#ifndef SHIM_APP_CONFIG_CONFIG_INTERNAL_H
#define SHIM_APP_CONFIG_CONFIG_INTERNAL_H

#include "shim/app/config/config.h"

enum kind { STRING, BOOL, INT, UINT, DURATION };

struct option {
	const char *flag;
	enum kind kind;
	size_t offset;
	const char *fallback;
	const char *help;
};

extern const struct option config_options[CONFIG_OPTION_COUNT];

/* An option as somebody wrote it, and where. */
struct written {
	const char *name; /* as flags are called, without dashes */
	const char *value;
	struct config_origin origin;
};

/* Sets it, or says what is wrong with it. */
void config_set(struct config *config, const struct written *written, struct findings *findings);

/* A line of the file, whatever stands there. */
#define WRITTEN_LINE(number)                                                                       \
	(&(const struct written){.origin = {.from = CONFIG_FROM_FILE, .line = (number)}})

void config_tell(enum finding_level level, const struct config *config,
		 const struct written *written, struct findings *findings, const char *mend,
		 const char *format, ...) __attribute__((format(printf, 6, 7)));
/* A mistake in what was written. */
#define config_complain(...) config_tell(FINDING_WRONG, __VA_ARGS__)
/* What is taken as it stands, and seldom meant. */
#define config_warn(...) config_tell(FINDING_WARNING, __VA_ARGS__)

/* Warns if an earlier line of the file, or an earlier flag in it, has set the same option. */
void config_warn_of_second(const struct config *config, const struct written *written,
			   struct findings *findings);
/* Adds a name to config->ignored. */
void config_note_ignored(struct config *config, const char *name);

/* Sets the options that a list of flags names.  origin says where the list comes from. */
void config_take_flags(struct config *config, int arg_count, char *const *args,
		       struct config_origin origin, struct findings *findings);

/* Back to its default. */
void config_unset(struct config *config, const char *name);

/* --- config_file.c, config_yaml.c, config_variables.c ----------------------------------------- */

/* False: it is no YAML at all. */
bool config_read_yaml(struct config *config, struct bytes text, struct findings *findings);
/* Whether its first line is one of the form NAME=value, in UTF-8 or UTF-16. */
bool config_is_variables(struct bytes text);
/* False: the text cannot be read, and a finding says why. */
bool config_read_variables(struct config *config, struct bytes text, struct findings *findings);

/* --- config_assignments.c --------------------------------------------------------------------- */

/* The variable that Debian's etcd.service appends to the command line of etcd. */
#define FLAGS_VARIABLE "DAEMON_ARGS"

/* One assignment of an environment file. */
struct assignment {
	char *text; /* "NAME=value", without quotes and escapes */
	size_t line;
};

/* Sets options from the assignments, given in file order, and warns of each assignment that has no
 * effect.  False: out of memory. */
bool config_take_assignments(struct config *config, const struct assignment *list, size_t count,
			     struct findings *findings);

/* --- config_names.c --------------------------------------------------------------------------- */

#define CONFIG_ONE_MORE(...) +1

enum {
	CONFIG_NAME_COUNT = CONFIG_OPTION_COUNT IGNORED_OPTIONS(CONFIG_ONE_MORE)
		RENAMED_OPTIONS(CONFIG_ONE_MORE)
};

/* Of an option, or what older etcds called one, or what is accepted for etcd's sake alone. */
struct config_name {
	const char *flag;
	bool is_bool;	       /* it stands for "true" without a value */
	const char *successor; /* of an old name; else NULL */
	const char *value;     /* that "true" stands for; NULL: the successor takes the same */
};

/* All there are, those with an effect first. */
extern const struct config_name config_names[CONFIG_NAME_COUNT];

const struct config_name *config_find_name(const char *flag);
const struct option *config_find(const char *flag);
/* As it is called, where only capitals are other ones, else the text itself. */
const char *config_canonical(const char *text);
/* The name that was probably meant; NULL: none is near. */
const char *config_nearest(const char *flag);
/* data-dir is ETCD_DATA_DIR. */
void config_variable(const char *flag, char *name, size_t name_bytes);

/* --- config_environment.c --------------------------------------------------------------------- */

/* What variables say where no flag does, and those that say nothing because of their name. */
void config_load_environment(struct config *config, char *const *environment,
			     struct findings *findings);
/* The same without the warnings about names. */
void config_take_variables(struct config *config, char *const *environment,
			   struct findings *findings);
/* Suggests the variable that a misspelled ETCD_* or KEDGE_* name stands for; false: none. */
bool config_suggest_variable(const char *name, char *mend, size_t mend_bytes);
/* NULL: it is not set. */
const char *config_environment_find(char *const *environment, const char *name);

/* --- config_check.c --------------------------------------------------------------------------- */

/* What does not go together, or cannot be. */
void config_check(const struct config *config, struct findings *findings);

#endif
