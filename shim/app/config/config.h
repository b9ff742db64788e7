/* SPDX-License-Identifier: Apache-2.0 */
/* config.h - the options of `kedge serve`, from flags, ETCD_* variables or a YAML file.
 *
 * As etcd: a flag wins over its variable; with --config-file the file alone counts.  Flags may
 * begin with one or two dashes, take "=value" or the next argument; a bool never takes the next
 * argument.
 * Ownership: config_init() .. config_fini(); strings belong to the config.
 * Errors: every mistake is a finding that names the option, its line, and what would be right; all
 * of them are told, not the first alone.  What is allowed and seldom meant is a warning. */
#ifndef SHIM_APP_CONFIG_CONFIG_H
#define SHIM_APP_CONFIG_CONFIG_H

#include "shim/app/config/config_values.h"
#include "shim/app/config/findings.h"
#include "shim/app/config/options.h"

#include <glob.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CONFIG_TYPE_STRING char *
#define CONFIG_TYPE_BOOL bool
#define CONFIG_TYPE_INT int64_t
#define CONFIG_TYPE_UINT uint32_t
#define CONFIG_TYPE_DURATION int64_t

enum config_option {
#define CONFIG_OPTION(flag, field, kind, fallback, help) CONFIG_##field,
	SERVE_OPTIONS(CONFIG_OPTION)
#undef CONFIG_OPTION
		CONFIG_OPTION_COUNT
};

/* Who said what an option is. */
enum config_from { CONFIG_FROM_DEFAULT, CONFIG_FROM_FLAG, CONFIG_FROM_VARIABLE, CONFIG_FROM_FILE };

struct config_origin {
	enum config_from from;
	size_t line;	      /* of the file */
	const char *drop_in;  /* the file that has the line; NULL: the main file */
	const char *old_name; /* that was used for it, see RENAMED_OPTIONS; NULL: its own */
};

#define CONFIG_NAME_BYTES(flag, is_bool) +sizeof(flag)
#define CONFIG_SECTION_NAMES_BYTES 128 /* for the names of all ignored YAML sections */

struct config {
#define CONFIG_FIELD(flag, field, kind, fallback, help) CONFIG_TYPE_##kind field;
	SERVE_OPTIONS(CONFIG_FIELD)
#undef CONFIG_FIELD
	struct config_origin origins[CONFIG_OPTION_COUNT];
	char *file;	     /* that counts; NULL: none */
	glob_t drop_ins;     /* the files FILE.d/NAME.yaml, which are read after it */
	const char *reading; /* the drop-in file that is being read, or NULL */
	bool show_help;
	bool show_version;
	bool watch_progress_raised; /* --watch-progress-notify-interval was below the minimum */
	/* Accepted options without a meaning here, for the log: each once, commas between them. */
	char ignored[CONFIG_SECTION_NAMES_BYTES IGNORED_OPTIONS(CONFIG_NAME_BYTES)];
};

bool config_init(struct config *config); /* defaults; false: out of memory */
void config_fini(struct config *config);

/* args are those after `serve`; environment is environ.  False: something is wrong. */
bool config_load(struct config *config, int arg_count, char *const *args, char *const *environment,
		 struct findings *findings);

/* What the file says, without a look at what goes together.  False: it could not be read. */
bool config_load_file(struct config *config, const char *path, struct findings *findings);
/* The same, as if the drop-in file `planned_path` had this text.  If `path` is NULL, only that text
 * is read.  A missing file counts as the default kedge.yaml.  `planned_path` must stay valid. */
bool config_load_planned(struct config *config, const char *path, const char *planned_path,
			 struct bytes text, struct findings *findings);
/* After that: the default, where it names no data folder.  False: out of memory. */
bool config_name_data_dir(struct config *config);

/* "/etc/kedge/kedge.yaml, line 4", "--data-dir", "ETCD_DATA_DIR" or "default". */
void config_where(const struct config *config, enum config_option option, char *where,
		  size_t where_bytes);
/* Adds a finding about an option, with the place where the option was set. */
void config_report(const struct config *config, enum config_option option, enum finding_level level,
		   const char *text, struct findings *findings);
const char *config_flag(enum config_option option);
/* As it would be written in the file. */
void config_text(const struct config *config, enum config_option option, char *text,
		 size_t text_bytes);

/* Calls fn with each NAME=value that systemd would take from an environment file. */
void config_each_variable(struct bytes text, void (*fn)(void *context, const char *assignment),
			  void *context);

/* For the log of a server that starts: warnings, and options that have no effect. */
void config_say_warnings(const struct config *config, const struct findings *findings);
void config_print_help(void);

#endif
