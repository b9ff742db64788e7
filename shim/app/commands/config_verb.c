/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/config_verb.h"

#include "deploy/machine/doctor/service_check.h"
#include "shim/app/cli/location.h"
#include "shim/app/cli/verb.h"
#include "shim/app/serve/preflight.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/yaml_text.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int config_select(const struct invocation *call, struct config *config, struct findings *findings,
		  bool *ret_is_valid)
{
	char file_flag[PATH_MAX + 32], *word = file_flag;
	const char *file = call->argument;

	if (file && call->serve_word_count) {
		const char *extra = call->serve_words[0];

		return verb_usage_error(call, "\"%.*s\" cannot be combined with FILE.",
					(int)strcspn(extra, "="), extra);
	}
	if (!file && !call->serve_word_count && !access(SERVICE_CONFIG_FILE, F_OK))
		file = SERVICE_CONFIG_FILE;
	if (!config_init(config))
		return verb_cannot("out of memory", "read the configuration");
	if (file) {
		snprintf(file_flag, sizeof(file_flag), "--config-file=%s", file);
		*ret_is_valid = config_load(config, 1, &word, environ, findings);
	} else {
		*ret_is_valid = config_load(config, call->serve_word_count, call->serve_words,
					    environ, findings);
	}
	return EXIT_OK;
}

/* --- check ------------------------------------------------------------------------------------ */

static int check(const struct invocation *call, const struct config *config,
		 struct findings *findings)
{
	struct machine_survey survey = {.config = config, .findings = findings};
	int status = EXIT_OK;
	struct out out;

	if (!findings->wrong_count) {
		survey_begin(&survey);
		service_check_access(&survey);
		survey_fini(&survey);
	}
	/* As in a start, files and addresses are examined only when the settings are valid. */
	if (!findings->wrong_count)
		preflight_check(config, findings);
	if (call->format != OUTPUT_TEXT) {
		out_init(&out);
		out_truth(&out, "right", !findings->wrong_count);
		findings_out(findings, "findings", &out);
		status = verb_print(call, &out);
	} else {
		findings_print(findings, stdout, "");
	}
	if (!findings->wrong_count && call->format == OUTPUT_TEXT)
		plain_line(stdout, "%s is valid", config->file ? config->file : "the command line");
	return findings->wrong_count ? EXIT_USAGE : status;
}

/* --- show ------------------------------------------------------------------------------------- */

/* Whether YAML reads the text as it stands. */
static bool is_plain(const char *text)
{
	if ((!isalnum((unsigned char)text[0]) && text[0] != '/') || !strcasecmp(text, "null"))
		return false;
	for (; *text; text++)
		if (!isalnum((unsigned char)*text) && !strchr("/._-+=,", *text) &&
		    (*text != ':' || !text[1] || text[1] == ' '))
			return false;
	return true;
}

/* In double quotes YAML knows the escapes of JSON. */
static void print_value(const char *text)
{
	if (plain_acts(bytes_of_string(text))) {
		putchar('"');
		plain_write(stdout, PLAIN_STRING, bytes_of_string(text));
		putchar('"');
		return;
	}
	if (is_plain(text)) {
		printf("%s", text);
		return;
	}
	putchar('\'');
	for (; *text; text++)
		printf(*text == '\'' ? "''" : "%c", *text);
	putchar('\'');
}

static void show_line(const char *flag, const char *value, const char *where)
{
	printf("%s: ", flag);
	print_value(value);
	plain_line(stdout, "   # %s", where);
}

/* Standard output is the converted file, so what is missing from it goes to standard error. */
static void show_omissions(const struct config *config, const struct findings *findings)
{
	findings_print(findings, stderr, "kedge: ");
	if (config->ignored[0])
		plain_line(stderr,
			   "kedge: these etcd options have no effect in kedge and are left"
			   " out: %s",
			   config->ignored);
}

static int show(const struct invocation *call, const struct config *config,
		const struct findings *findings)
{
	static char value[YAML_TEXT_BYTES_MAX]; /* no file and no flag holds a longer one */
	bool is_text = call->format == OUTPUT_TEXT;
	bool shows_defaults = !is_text || invocation_has(call, "--all");
	struct out out;

	show_omissions(config, findings);
	out_init(&out);
	for (int i = 0; i < CONFIG_OPTION_COUNT; i++) {
		char where[4200];

		if (i == CONFIG_config_file || (!shows_defaults && !config->origins[i].from))
			continue;
		config_text(config, (enum config_option)i, value, sizeof(value));
		config_where(config, (enum config_option)i, where, sizeof(where));
		if (is_text) {
			show_line(config_flag((enum config_option)i), value, where);
			continue;
		}
		out_begin(&out, config_flag((enum config_option)i));
		out_bytes(&out, "value", bytes_of_string(value));
		out_bytes(&out, "from", bytes_of_string(where));
		out_end(&out);
	}
	if (!is_text)
		return verb_print(call, &out);
	out_fini(&out);
	return EXIT_OK;
}

/* --- both ------------------------------------------------------------------------------------- */

static int run(const struct invocation *call, bool shows)
{
	struct findings findings = {0};
	struct config config;
	bool is_valid = false;
	int status = config_select(call, &config, &findings, &is_valid);

	if (status)
		return status;
	status = shows && is_valid ? show(call, &config, &findings)
				   : check(call, &config, &findings);
	config_fini(&config);
	findings_fini(&findings);
	return status;
}

int config_check_run(const struct invocation *call)
{
	return run(call, false);
}

int config_show_run(const struct invocation *call)
{
	return run(call, true);
}
