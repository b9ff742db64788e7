/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/programs.h"

#include "deploy/machine/setup/unit_restart.h"
#include "deploy/machine/system/bounded.h"
#include "deploy/machine/system/systemctl.h"
#include "shim/base/clock.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define POLL_US (250 * 1000)
#define DEFAULT_TIMEOUT "2m"
#define TOOL_TIMEOUT_S 300
#define ERRORS_BYTES 4096
#define NOTE_PATH_BYTES 64

/* `streams` has the program's three standard streams, where -1 stands for /dev/null. */
static bool run_self(const char *const *words, const int streams[3])
{
	posix_spawn_file_actions_t actions;
	int error = posix_spawn_file_actions_init(&actions), status = 0;
	char *const *arguments;
	pid_t pid = 0;

	memcpy((void *)&arguments, (const void *)&words, sizeof(arguments)); /* drops const */
	for (int fd = 0; !error && fd < 3; fd++)
		error = streams[fd] < 0
				? posix_spawn_file_actions_addopen(&actions, fd, "/dev/null",
								   O_RDWR, 0)
				: posix_spawn_file_actions_adddup2(&actions, streams[fd], fd);
	if (!error)
		error = posix_spawn(&pid, "/proc/self/exe", &actions, NULL, arguments, environ);
	posix_spawn_file_actions_destroy(&actions);
	if (error || waitpid(pid, &status, 0) < 0)
		return setup_fail("cannot run %s: %s", words[0], strerror(error ? error : errno));
	if (WIFSIGNALED(status))
		return setup_fail("%s was ended by signal %d", words[0], WTERMSIG(status));
	return !WEXITSTATUS(status);
}

bool tool_run(const struct setup *setup, const char *const *words)
{
	struct buffer output = BUFFER_INIT(ERRORS_BYTES);
	const int status = setup->is_dry_run ? 0 : bounded_command(TOOL_TIMEOUT_S, words, &output);

	if (status)
		setup_fail("%s %s", words[0], status == 127 ? "is not installed" : "has failed");
	if (status && output.size)
		fwrite(buffer_bytes(&output).data, 1, output.size, stderr);
	buffer_fini(&output);
	return !status;
}

/* --- kedge ------------------------------------------------------------------------------------ */

static bool run_reworded(const char *const *words, const int streams[3],
			 const struct step_error *error)
{
	const int errors = memfd_create("errors", MFD_CLOEXEC);
	const bool ok =
		run_self(words, (int[]){streams[0], streams[1], errors < 0 ? streams[2] : errors});
	char text[ERRORS_BYTES] = "";

	if (errors < 0)
		return ok;
	if (pread(errors, text, sizeof(text) - 1, 0) > 0 && strstr(text, error->part))
		setup_fail("%s", error->replacement);
	else
		fputs(text, stderr);
	close(errors);
	return ok;
}

/* If nobody reads the output, the format is text, because it also applies to errors. */
static bool run_kedge(const struct setup *setup, const struct kedge_step *step, int output)
{
	const int input = memfd_create("input", MFD_CLOEXEC);
	const int streams[3] = {input, output, step->hides_errors ? -1 : STDERR_FILENO};
	const char *words[3 * STEP_WORDS_MAX] = {"kedge"};
	const bool has_config = user_path_exists(SERVICE_CONFIG_FILE);
	bool ok;
	size_t count = 1;

	for (size_t i = 0; i < STEP_WORDS_MAX && step->words[i]; i++)
		words[count++] = step->words[i];
	for (const char *const *flag = step->passed_flags; *flag; flag++) {
		if (invocation_has(setup->call, *flag)) {
			words[count++] = *flag;
			words[count++] = invocation_text(setup->call, *flag);
		}
	}
	words[count++] = has_config ? "--config-file" : "--data-dir";
	words[count++] = has_config ? SERVICE_CONFIG_FILE : setup->config.data_dir;
	words[count] = output < 0 ? "--output=text" : "--output=json";
	if (input < 0 ||
	    (step->input.size && pwrite(input, step->input.data, step->input.size, 0) < 0))
		ok = setup_fail("cannot create a file in memory: %s", strerror(errno));
	else if (step->reworded)
		ok = run_reworded(words, streams, step->reworded);
	else
		ok = run_self(words, streams);
	if (input >= 0)
		close(input);
	return ok;
}

json_t *kedge_step_output(const struct setup *setup, const struct kedge_step *step)
{
	const int output = memfd_create("output", MFD_CLOEXEC);
	json_t *result = NULL;

	if (output < 0) {
		setup_fail("cannot create a file in memory: %s", strerror(errno));
		return NULL;
	}
	if (run_kedge(setup, step, output) && !lseek(output, 0, SEEK_SET))
		result = json_loadfd(output, 0, NULL);
	close(output);
	return result;
}

bool kedge_step_run(const struct setup *setup, const struct kedge_step *step)
{
	return run_kedge(setup, step, -1);
}

bool kedge_step_await(const struct setup *setup, const struct kedge_step *step,
		      enum progress (*judge)(const json_t *output))
{
	const char *timeout = invocation_text(setup->call, "--timeout");
	int64_t since_ns = clock_now_ns(&clock_system), timeout_ns = 0;

	if (!timeout)
		timeout = step->default_timeout;
	(void)duration_parse(timeout ? timeout : DEFAULT_TIMEOUT, &timeout_ns);
	while (!setup->is_dry_run) {
		json_t *output = kedge_step_output(setup, step);
		enum progress progress = judge(output);

		json_decref(output);
		if (progress == PROGRESS_DONE)
			break;
		if (progress == PROGRESS_UNDER_WAY)
			since_ns = clock_now_ns(&clock_system);
		else if (clock_now_ns(&clock_system) - since_ns > timeout_ns)
			return false;
		usleep(POLL_US);
	}
	return true;
}

/* --- systemd ---------------------------------------------------------------------------------- */

static bool query_unit(const char *verb, const char *unit)
{
	char ignored[PROBLEM_BYTES];

	return systemctl_run(verb, unit, ignored);
}

static bool change_unit(const struct setup *setup, const char *verb, const char *unit)
{
	char problem[PROBLEM_BYTES];

	if (setup->is_dry_run)
		return true;
	if (!strcmp(verb, "restart"))
		return unit_restart(unit);
	return systemctl_run(verb, unit, problem) || setup_fail("%s", problem);
}

const char *unit_obstacle(const char *unit)
{
	static const char *const roots[] = {
		LOCAL_UNITS,
		ATTACHED_UNITS,
		"/run/systemd/system",
		"/usr/local/lib/systemd/system",
		"/usr/lib/systemd/system",
		"/lib/systemd/system",
	};
	char path[PATH_MAX], target[PATH_MAX];

	for (size_t i = 0; i < sizeof(roots) / sizeof(*roots); i++) {
		snprintf(path, sizeof(path), "%s/%s", roots[i], unit);
		if (realpath(path, target))
			return strcmp(target, "/dev/null") ? NULL : "masked";
	}
	/* A dry run has not written the units. */
	return installation_is_foreign() ? "not installed" : NULL;
}

bool unit_is_active(const struct setup *setup, const char *unit)
{
	return setup->has_systemd && query_unit("is-active", unit);
}

static const char *note_path(const char *unit, char path[NOTE_PATH_BYTES])
{
	snprintf(path, NOTE_PATH_BYTES, "/run/kedge-setup.restart-%s", unit);
	return path;
}

bool unit_note_change(struct setup *setup, const char *unit)
{
	char path[NOTE_PATH_BYTES];

	json_object_set_new(setup->changed_units, unit, json_true());
	return setup->is_dry_run || !setup->has_systemd ||
	       small_file_replace(note_path(unit, path), BYTES_LITERAL(""), 0600) ||
	       setup_fail("cannot write %s: %s", path, strerror(errno));
}

static bool has_note(const struct setup *setup, const char *unit)
{
	char path[NOTE_PATH_BYTES];

	return json_object_get(setup->changed_units, unit) || !access(note_path(unit, path), F_OK);
}

static bool apply_note(const struct setup *setup, const char *verb, const char *unit)
{
	char path[NOTE_PATH_BYTES];

	if (!change_unit(setup, verb, unit))
		return false;
	json_object_del(setup->changed_units, unit);
	if (!setup->is_dry_run)
		unlink(note_path(unit, path));
	return true;
}

bool unit_enable(struct setup *setup, const char *unit)
{
	if (query_unit("is-enabled", unit))
		return true;
	setup_say(setup, SETUP_CHANGES, "Enable %s%s.", unit, strchr(unit, '.') ? "" : ".service");
	return change_unit(setup, "enable", unit);
}

bool unit_refresh(struct setup *setup, const char *unit)
{
	if (!setup->has_systemd || !has_note(setup, unit))
		return true;
	setup_say(setup, SETUP_CHANGES, "Restart %s%s.", unit, strchr(unit, '.') ? "" : ".service");
	return apply_note(setup, strchr(unit, '*') ? "try-restart" : "restart", unit);
}

bool unit_bring_up(struct setup *setup, const char *unit)
{
	const char *type = strchr(unit, '.') ? "" : ".service";
	bool is_active = unit_is_active(setup, unit);

	if (!unit_enable(setup, unit))
		return false;
	if (!setup->has_systemd || (is_active && !has_note(setup, unit)))
		return true;
	setup_say(setup, SETUP_CHANGES, "%s %s%s.", is_active ? "Restart" : "Start", unit, type);
	return apply_note(setup, "restart", unit);
}

bool unit_retire(struct setup *setup, const char *unit)
{
	if (!has_note(setup, unit) || !unit_is_active(setup, unit))
		return true;
	setup_say(setup, SETUP_CHANGES, "Stop and disable %s.service.", unit);
	return change_unit(setup, "disable", unit) && apply_note(setup, "stop", unit);
}

bool units_reload(const struct setup *setup)
{
	return !setup->has_systemd || change_unit(setup, "daemon-reload", NULL);
}
