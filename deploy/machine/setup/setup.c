/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/setup.h"

#include "deploy/machine/system/systemctl.h"
#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/log.h"
#include "shim/base/plain.h"
#include "sync/host/join_call.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define SENTENCE_BYTES 2048
#define LINE_COLUMNS 96

static const struct {
	const char *field;
	const char *heading;
} list_names[SETUP_LIST_COUNT] = {
	{"changes", "Changes:"},
	{"choices", "\nChoices, and what they cost:"},
	{"next-steps", "\nNext steps:"},
};

bool setup_fail(const char *format, ...)
{
	char text[SENTENCE_BYTES];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	verb_cannot(text, "set up this machine");
	return false;
}

/* --- the report ------------------------------------------------------------------------------- */

/* Wraps the text at spaces, but never inside a `command`, which people copy. */
static void print_item(const char *text)
{
	for (const char *bullet = "  - "; *text; bullet = "    ") {
		bool is_command = false;
		size_t size = 0;

		for (size_t i = 0; i <= strlen(text) && (i <= LINE_COLUMNS || !size); i++) {
			is_command ^= text[i] == '`';
			if (!text[i] || (text[i] == ' ' && !is_command))
				size = i;
		}
		plain_line(stdout, "%s%.*s", bullet, (int)size, text);
		text += size + (text[size] == ' ');
	}
}

bool setup_enables_events(const struct setup *setup, bool is_new)
{
	const struct config_origin *origin = &setup->config.origins[CONFIG_sync_events];

	if (origin->from == CONFIG_FROM_DEFAULT)
		return is_new;
	return origin->drop_in && !strcmp(origin->drop_in, SETUP_DROP_IN);
}

/* A change is printed at once, so that an error appears below the step that caused it. */
void setup_say(struct setup *setup, enum setup_list list, const char *format, ...)
{
	char text[SENTENCE_BYTES];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	if (list == SETUP_CHANGES && setup->call->format == OUTPUT_TEXT) {
		if (!json_array_size(setup->lists[list]))
			puts(setup->is_dry_run ? "Planned changes:" : list_names[list].heading);
		print_item(text);
		fflush(stdout);
	}
	json_array_append_new(setup->lists[list], out_json_text(bytes_of_string(text)));
}

static int print_text(const struct setup *setup)
{
	if (!json_array_size(setup->lists[SETUP_CHANGES]))
		puts("This machine is already set up.");
	for (int list = SETUP_CHOICES; list < SETUP_LIST_COUNT; list++) {
		for (size_t i = 0; i < json_array_size(setup->lists[list]); i++) {
			if (!i)
				puts(list_names[list].heading);
			print_item(json_string_value(json_array_get(setup->lists[list], i)));
		}
	}
	if (setup->token)
		printf("\n%s\n", json_string_value(setup->token));
	if (setup->is_dry_run)
		puts("\nThis was a dry run. It changed nothing, and contacted no other machine.");
	return EXIT_OK;
}

static int print_report(const struct setup *setup)
{
	struct out out;

	if (setup->call->format == OUTPUT_TEXT)
		return print_text(setup);
	out_init(&out);
	out_truth(&out, "dry-run", setup->is_dry_run);
	for (int list = 0; list < SETUP_LIST_COUNT; list++)
		out_json(&out, list_names[list].field, json_incref(setup->lists[list]));
	if (setup->token)
		out_json(&out, "token", json_incref(setup->token));
	return verb_print(setup->call, &out);
}

/* --- the machine ------------------------------------------------------------------------------ */

/* No drop-in file is planned, but the main file may not be installed yet. */
static bool load_config(struct config *config)
{
	struct findings findings = {0};
	bool ok = config_init(config) &&
		  config_load_planned(config, SERVICE_CONFIG_FILE, "", (struct bytes){0},
				      &findings) &&
		  !findings.wrong_count;

	findings_fini(&findings);
	if (!ok)
		return setup_fail("the configuration is invalid. To see why, run `kedge config "
				  "check " SERVICE_CONFIG_FILE "`");
	return config->data_dir[0] == '/' ||
	       setup_fail("data-dir in " SERVICE_CONFIG_FILE " must be an absolute path");
}

static bool load_site(struct setup *setup)
{
	struct enrol_identity identity = {.name = ""};
	char problem[ENROL_PROBLEM_BYTES];
	struct enrol_self *self;

	if (enrol_self_open(setup->config.data_dir, &self, problem))
		return setup_fail("%s", problem);
	if (self)
		enrol_self_identity(self, &identity);
	snprintf(setup->site, sizeof(setup->site), "%s", identity.name);
	snprintf(setup->hub, sizeof(setup->hub), "%s", identity.hubs[0]);
	enrol_self_close(self);
	return true;
}

bool setup_begin_without_server(struct setup *setup, const struct invocation *call)
{
	*setup = (struct setup){
		.call = call,
		.is_dry_run = invocation_has(call, "--dry-run"),
		.has_systemd = systemctl_is_available(),
		.lock_fd = -1,
		.changed_units = json_object(),
		.lists = {json_array(), json_array(), json_array()},
	};
	if (geteuid())
		return setup_fail("this command must run as root. Repeat it with sudo");
	log_set_level(LOG_ERROR);
	umask(022); /* The service has to read its drop-in file. */
	setup->lock_fd = open("/etc", O_RDONLY | O_CLOEXEC);
	if (setup->lock_fd < 0)
		return setup_fail("cannot open /etc: %s", strerror(errno));
	if (flock(setup->lock_fd, LOCK_EX | LOCK_NB))
		return setup_fail("another set-up command is running. Wait until it has ended");
	return installation_find(&setup->installation);
}

bool setup_begin(struct setup *setup, const struct invocation *call)
{
	return setup_begin_without_server(setup, call) && load_config(&setup->config) &&
	       load_site(setup);
}

int setup_end(struct setup *setup, bool ok)
{
	int status = ok ? print_report(setup) : EXIT_FAILED;

	if (!ok && json_array_size(setup->lists[SETUP_CHANGES]))
		fputs("The set-up is incomplete. Fix the cause, then repeat the same command.\n",
		      stderr);
	for (int list = 0; list < SETUP_LIST_COUNT; list++)
		json_decref(setup->lists[list]);
	json_decref(setup->token);
	json_decref(setup->changed_units);
	installation_fini(&setup->installation);
	config_fini(&setup->config);
	if (setup->lock_fd >= 0)
		close(setup->lock_fd);
	return status;
}
