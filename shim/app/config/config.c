/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/config/config_internal.h"
#include "shim/net/cert_dir.h"

#include "shim/base/clock.h"
#include "shim/base/limits.h"
#include "shim/base/redact.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- where ------------------------------------------------------------------------------------ */

static const char *file_of(const struct config *config, const struct config_origin *origin)
{
	if (config->reading)
		return config->reading;
	if (origin->drop_in)
		return origin->drop_in;
	return config->file ? config->file : "";
}

static void name_place(const struct config *config, const char *flag, struct config_origin origin,
		       char *where, size_t where_bytes)
{
	switch (origin.from) {
	case CONFIG_FROM_DEFAULT:
		snprintf(where, where_bytes, "default");
		break;
	case CONFIG_FROM_FLAG:
		snprintf(where, where_bytes, "--%.80s", flag);
		break;
	case CONFIG_FROM_VARIABLE:
		config_variable(flag, where, where_bytes);
		break;
	case CONFIG_FROM_FILE:
		snprintf(where, where_bytes, "%s, line %zu", file_of(config, &origin), origin.line);
		break;
	}
}

void config_where(const struct config *config, enum config_option option, char *where,
		  size_t where_bytes)
{
	const struct config_origin *origin = &config->origins[option];

	name_place(config, origin->old_name ? origin->old_name : config_options[option].flag,
		   *origin, where, where_bytes);
}

void config_tell(enum finding_level level, const struct config *config,
		 const struct written *written, struct findings *findings, const char *mend,
		 const char *format, ...)
{
	char text[1024], where[4200];
	struct finding finding = {.level = level, .where = where, .text = text, .mend = mend};
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	name_place(config, written->name, written->origin, where, sizeof(where));
	/* Flags and variables have their name for a place. */
	finding.subject = written->origin.from == CONFIG_FROM_FILE ? written->name : NULL;
	findings_add(findings, &finding);
}

void config_report(const struct config *config, enum config_option option, enum finding_level level,
		   const char *text, struct findings *findings)
{
	const struct written written = {config_flag(option), NULL, config->origins[option]};

	if (written.origin.from)
		config_tell(level, config, &written, findings, NULL, "%s", text);
	else
		findings_say(findings, level, written.name, NULL, "%s", text);
}

/* --- values ----------------------------------------------------------------------------------- */

#define MEND_BYTES 96
#define BOOL_MEND "use true or false"

/* The example is the default, because some options accept only a part of their kind's values. */
static const char *mend_of(const struct option *option, char mend[MEND_BYTES])
{
	static const char *const forms[] = {
		[INT] = "an integer",
		[UINT] = "an unsigned 32-bit integer",
		[DURATION] = "a number with the unit ms, s, m or h",
	};
	const bool lacks_unit = option->kind == DURATION && !strcmp(option->fallback, "0");

	if (!forms[option->kind])
		return option->kind == BOOL ? BOOL_MEND : "free some memory";
	snprintf(mend, MEND_BYTES, "use %s, such as %s", forms[option->kind],
		 lacks_unit ? "100ms" : option->fallback);
	return mend;
}

static bool set_value(struct config *config, const struct option *option, const char *value)
{
	void *field = (char *)config + option->offset;
	int64_t number;
	char *copy;

	switch (option->kind) {
	case STRING:
		copy = strdup(value);
		if (!copy)
			return false;
		free(*(char **)field);
		*(char **)field = copy;
		return true;
	case BOOL:
		return bool_parse(value, field);
	case INT:
		return int_parse(value, INT64_MIN, INT64_MAX, field);
	case UINT:
		if (!int_parse(value, 0, UINT32_MAX, &number))
			return false;
		*(uint32_t *)field = (uint32_t)number;
		return true;
	case DURATION:
		/* A bare number is nanoseconds, as in etcd's configuration file. */
		return duration_parse(value, field) || int_parse(value, 0, INT64_MAX, field);
	}
	return false;
}

/* Whether a list with commas has the word. */
static bool has_word(const char *list, const char *word)
{
	size_t length = strlen(word);

	for (const char *at = list; (at = strstr(at, word)); at += length)
		if ((at == list || at[-1] == ',') && (!at[length] || at[length] == ','))
			return true;
	return false;
}

void config_note_ignored(struct config *config, const char *flag)
{
	size_t used = strlen(config->ignored);

	if (!has_word(config->ignored, flag))
		snprintf(config->ignored + used, sizeof config->ignored - used, "%s%s",
			 used ? "," : "", flag);
}

static void complain_unknown(const struct config *config, const struct written *written,
			     struct findings *findings)
{
	/* It takes 0.2 ms, and nobody sees what comes after so many. */
	const char *nearest = findings->count < FINDINGS_MAX ? config_nearest(written->name) : NULL;
	struct text_oddity oddity;
	char mend[128];

	snprintf(mend, sizeof(mend),
		 nearest ? "did you mean %s?" : "see `kedge serve --help` for the list of options",
		 nearest);
	if (text_oddity(written->name, &oddity))
		config_complain(config, written, findings, oddity.mend,
				"the option name contains %s", oddity.what);
	else if (written->origin.from == CONFIG_FROM_FLAG) /* Go's words */
		config_complain(config, written, findings, mend,
				"flag provided but not defined: -%s", written->name);
	else
		config_complain(config, written, findings, mend, "unknown option");
}

/* A number without a unit is nanoseconds to etcd, and seldom to who wrote it. */
static void warn_of_nanoseconds(const struct config *config, const struct option *option,
				const struct written *written, struct findings *findings)
{
	char mend[MEND_BYTES];
	int64_t ns;

	if (option->kind == DURATION && int_parse(written->value, 1, NS_PER_MS - 1, &ns))
		config_warn(config, written, findings, mend_of(option, mend),
			    "%s has no unit and is read as %" PRId64 " nanoseconds", written->value,
			    ns);
}

static void set_option(struct config *config, const struct option *option,
		       const struct written *written, struct findings *findings)
{
	struct text_oddity oddity;
	bool is_odd = text_oddity(written->value, &oddity);
	char mend[MEND_BYTES];

	config->origins[option - config_options] = written->origin;
	if (!set_value(config, option, written->value))
		config_complain(config, written, findings,
				is_odd ? oddity.mend : mend_of(option, mend),
				"invalid value \"%s\"", written->value);
	else if (is_odd)
		config_warn(config, written, findings, oddity.mend, "the value %.400s contains %s",
			    written->value, oddity.what);
	else
		warn_of_nanoseconds(config, option, written, findings);
}

void config_warn_of_second(const struct config *config, const struct written *written,
			   struct findings *findings)
{
	const struct option *option = config_find(written->name);
	const struct config_origin *before =
		option ? &config->origins[option - config_options] : NULL;

	if (!before || before->from != CONFIG_FROM_FILE)
		return;
	if (before->drop_in != config->reading)
		config_warn(config, written, findings, "keep one of them",
			    "overrides the value in %.400s, line %zu",
			    before->drop_in ? before->drop_in : config->file, before->line);
	else if (before->old_name)
		config_warn(config, written, findings, "keep one of them",
			    "overrides its former name %s on line %zu", before->old_name,
			    before->line);
	else if (before->line == written->origin.line)
		config_warn(config, written, findings, "keep one of them",
			    "is set twice, and the last value is used");
	else
		config_warn(config, written, findings, "keep one of them",
			    "is also set on line %zu, and the last value is used", before->line);
}

/* Today's name wins over an old one, whichever comes first. */
static void set_renamed(struct config *config, const struct config_name *renamed,
			const struct written *written, struct findings *findings)
{
	const struct option *option = config_find(renamed->successor);
	const struct config_origin *before = &config->origins[option - config_options];
	struct written today = *written;
	bool is_meant = true;

	if (before->from && (!before->old_name || before->from != written->origin.from)) {
		if (config->file)
			config_warn(config, written, findings, "keep one of them",
				    "has no effect, because %s is set as well", option->flag);
		return;
	}
	if (renamed->value && !bool_parse(written->value, &is_meant)) {
		config_complain(config, written, findings, BOOL_MEND, "invalid value \"%s\"",
				written->value);
		return;
	}
	if (renamed->value)
		today.value = renamed->value;
	today.origin.old_name = renamed->flag;
	if (is_meant)
		set_option(config, option, &today, findings);
}

void config_set(struct config *config, const struct written *written, struct findings *findings)
{
	const struct option *option = config_find(written->name);
	const struct config_name *name = config_find_name(written->name);

	if (option)
		set_option(config, option, written, findings);
	else if (name && name->successor)
		set_renamed(config, name, written, findings);
	else if (name)
		config_note_ignored(config, written->name);
	else
		complain_unknown(config, written, findings);
}

void config_unset(struct config *config, const char *name)
{
	const struct option *option = config_find(name);

	if (!option)
		return;
	set_value(config, option, option->fallback);
	config->origins[option - config_options] = (struct config_origin){0};
}

/* In the greatest unit that leaves no rest. */
static void duration_text(int64_t ns, char *text, size_t text_bytes)
{
	static const struct {
		int64_t ns;
		const char *name;
	} units[] = {{3600 * NS_PER_SECOND, "h"},
		     {60 * NS_PER_SECOND, "m"},
		     {NS_PER_SECOND, "s"},
		     {NS_PER_MS, "ms"},
		     {1, "ns"}};
	size_t i = 0;

	while (ns && ns % units[i].ns)
		i++;
	snprintf(text, text_bytes, "%" PRId64 "%s", ns / units[i].ns, ns ? units[i].name : "");
}

void config_text(const struct config *config, enum config_option option, char *text,
		 size_t text_bytes)
{
	const void *field = (const char *)config + config_options[option].offset;

	switch (config_options[option].kind) {
	case STRING:
		snprintf(text, text_bytes, "%s", *(char *const *)field);
		if (option == CONFIG_sync_proxy)
			text[redact_url(text, strlen(text))] = 0;
		break;
	case BOOL:
		snprintf(text, text_bytes, "%s", *(const bool *)field ? "true" : "false");
		break;
	case INT:
		snprintf(text, text_bytes, "%" PRId64, *(const int64_t *)field);
		break;
	case UINT:
		snprintf(text, text_bytes, "%" PRIu32, *(const uint32_t *)field);
		break;
	case DURATION:
		duration_text(*(const int64_t *)field, text, text_bytes);
		break;
	}
}

/* --- life ------------------------------------------------------------------------------------- */

bool config_init(struct config *config)
{
	memset(config, 0, sizeof *config);
	for (size_t i = 0; i < CONFIG_OPTION_COUNT; i++) {
		if (!set_value(config, &config_options[i], config_options[i].fallback)) {
			config_fini(config);
			return false;
		}
	}
	return true;
}

void config_fini(struct config *config)
{
	for (size_t i = 0; i < CONFIG_OPTION_COUNT; i++) {
		if (config_options[i].kind == STRING) {
			char **field = (char **)(void *)((char *)config + config_options[i].offset);

			free(*field);
			*field = NULL;
		}
	}
	free(config->file);
	config->file = NULL;
	globfree(&config->drop_ins);
	config->drop_ins = (glob_t){0};
}

/* --- all of it -------------------------------------------------------------------------------- */

/* As etcd: nothing above 0 means the default, and less than the minimum means the minimum. */
static void adjust_progress_interval(struct config *config)
{
	if (config->watch_progress_interval_ns <= 0)
		config->watch_progress_interval_ns = WATCH_PROGRESS_DEFAULT_NS;
	if (config->watch_progress_interval_ns < WATCH_PROGRESS_MIN_NS) {
		config->watch_progress_interval_ns = WATCH_PROGRESS_MIN_NS;
		config->watch_progress_raised = true;
	}
}

bool config_name_data_dir(struct config *config)
{
	char *folder;

	if (config->data_dir[0])
		return true;
	if (asprintf(&folder, "%s.kedge", config->name) < 0)
		return false;
	free(config->data_dir);
	config->data_dir = folder;
	return true;
}

static bool set_path(char **option, const char *folder, const char *name)
{
	char *path;

	if (asprintf(&path, "%s/%s", folder, name) < 0)
		return false;
	free(*option);
	*option = path;
	return true;
}

/* To all others those of cert-dir are files like any.  What is named besides wins, and still none
 * gets in without a certificate. */
static bool name_certificates(struct config *config)
{
	const char *folder = config->cert_dir;
	bool has_pair = config->cert_file[0] || config->key_file[0];

	if (!folder[0])
		return true;
	config->client_cert_auth = true;
	if (has_pair && config->trusted_ca_file[0]) {
		/* `config show` prints an empty cert-dir, so it must print what that implied. */
		config->origins[CONFIG_client_cert_auth] = config->origins[CONFIG_cert_dir];
		config->cert_dir[0] = 0;
		return true;
	}
	return (has_pair || (set_path(&config->cert_file, folder, CERT_DIR_CERT) &&
			     set_path(&config->key_file, folder, CERT_DIR_KEY))) &&
	       (config->trusted_ca_file[0] ||
		set_path(&config->trusted_ca_file, folder, CERT_DIR_CA));
}

/* Who says something else than the file should know that it does not count. */
static void warn_of_unheard(const struct config *said, const struct config *config,
			    struct findings *findings)
{
	for (int i = 0; i < CONFIG_OPTION_COUNT; i++) {
		const struct written written = {.name = config_options[i].flag,
						.origin = said->origins[i]};
		char wanted[4096], counts[4096];

		if (i == CONFIG_config_file || !written.origin.from)
			continue;
		config_text(said, (enum config_option)i, wanted, sizeof(wanted));
		config_text(config, (enum config_option)i, counts, sizeof(counts));
		if (strcmp(wanted, counts) != 0)
			config_warn(said, &written, findings,
				    "move the setting into the file, or remove it",
				    "is ignored, because all settings come from the configuration "
				    "file %s",
				    config->file);
	}
}

static void warn_of_nested_file(const struct config *config, struct findings *findings)
{
	const struct written written = {.name = config_flag(CONFIG_config_file),
					.origin = config->origins[CONFIG_config_file]};

	if (config->config_file[0])
		config_warn(config, &written, findings,
			    "if your etcd is configured by that file, give kedge that file instead",
			    "%.400s was not read, because one configuration file cannot include"
			    " another",
			    config->config_file);
}

/* The file that was named alone counts, so what flags said is put aside. */
static bool load_file(struct config *config, const char *path, char *const *environment,
		      struct findings *findings)
{
	struct config said = *config;
	struct findings of_variables = {0};
	bool ok = config_init(config) && config_load_file(config, path, findings);

	if (ok) {
		config_load_environment(&said, environment, &of_variables);
		findings_fini(&of_variables);
		warn_of_unheard(&said, config, findings);
		warn_of_nested_file(config, findings);
	}
	config_fini(&said);
	return ok;
}

bool config_load(struct config *config, int arg_count, char *const *args, char *const *environment,
		 struct findings *findings)
{
	const char *file;

	config_take_flags(config, arg_count, args, (struct config_origin){.from = CONFIG_FROM_FLAG},
			  findings);
	if (config->show_help || config->show_version)
		return !findings->wrong_count;
	file = config->config_file[0] ? config->config_file
				      : config_environment_find(environment, "ETCD_CONFIG_FILE");
	if (!file || !*file)
		config_load_environment(config, environment, findings);
	else if (!load_file(config, file, environment, findings))
		return false;
	adjust_progress_interval(config);
	if (!config_name_data_dir(config) || !name_certificates(config))
		return false;
	config_check(config, findings);
	return !findings->wrong_count;
}
