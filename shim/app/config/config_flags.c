/* SPDX-License-Identifier: Apache-2.0 */
/* config_flags.c - options as flags, from the command line or from an environment file. */
#include "shim/app/config/config_internal.h"

#include "shim/base/lookalike.h"

#include <stdio.h>
#include <string.h>

struct flag_reader {
	struct config *config;
	struct findings *findings;
	struct config_origin origin;
	char *const *args; /* the remaining arguments */
	int arg_count;
};

static const char *next_arg(struct flag_reader *reader)
{
	reader->arg_count--;
	return *reader->args++;
}

static void report_stray_word(const struct flag_reader *reader, const char *arg)
{
	/* A web page may have turned "--" into a typographic dash. */
	const char *mend = !strncmp(arg, "\xe2\x80", 2) ? LOOKALIKE_MEND
							: "write flags in the form --data-dir=DIR";

	if (reader->origin.from == CONFIG_FROM_FILE)
		config_complain(reader->config, WRITTEN_LINE(reader->origin.line), reader->findings,
				mend, "\"%s\" in " FLAGS_VARIABLE " is not a valid flag", arg);
	else
		findings_say(reader->findings, FINDING_WRONG, NULL, mend,
			     "\"%s\" is not a valid flag", arg);
}

/* --- help and --version are not options, so they are accepted only on the command line. ------- */
static bool take_request(const struct flag_reader *reader, const char *flag)
{
	if (reader->origin.from != CONFIG_FROM_FLAG)
		return false;
	if (!strcmp(flag, "version"))
		reader->config->show_version = true;
	else if (!strcmp(flag, "help") || !strcmp(flag, "h"))
		reader->config->show_help = true;
	else
		return false;
	return true;
}

/* Consumes the next argument and its value, if it has one. */
static void take_flag(struct flag_reader *reader)
{
	const char *arg = next_arg(reader);
	struct written written = {.value = strchr(arg, '='), .origin = reader->origin};
	const struct config_name *name;
	char flag[80];

	if (arg[0] != '-' || !arg[1] || !strcmp(arg, "--")) {
		report_stray_word(reader, arg);
		return;
	}
	arg += arg[1] == '-' ? 2 : 1;
	snprintf(flag, sizeof flag, "%.*s",
		 written.value ? (int)(written.value - arg) : (int)sizeof flag - 1, arg);
	written.name = flag;
	name = config_find_name(flag);
	if (take_request(reader, flag))
		return;
	if (written.value)
		written.value++;
	else if (name && name->is_bool) /* an unknown flag is assumed to take a value */
		written.value = "true";
	else if (reader->arg_count)
		written.value = next_arg(reader);
	else
		config_complain(reader->config, &written, reader->findings,
				"add a value after the flag", "flag needs an argument: -%s", flag);
	if (!written.value)
		return;
	config_warn_of_second(reader->config, &written, reader->findings);
	config_set(reader->config, &written, reader->findings);
}

void config_take_flags(struct config *config, int arg_count, char *const *args,
		       struct config_origin origin, struct findings *findings)
{
	struct flag_reader reader = {config, findings, origin, args, arg_count};

	while (reader.arg_count > 0)
		take_flag(&reader);
}
