/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/system/systemctl.h"

#include "deploy/machine/system/bounded.h"
#include "deploy/machine/system/host_settings.h"
#include "shim/base/slice.h"
#include "sync/core/object/object_json.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TIMEOUT_S 1000 /* more than kedge.service allows for a stop and a start */
#define SHOW_TIMEOUT_S 5
#define SHOW_WORDS_MAX 12
#define SHOW_BYTES_MAX ((size_t)256 * 1024)

bool systemctl_is_available(void)
{
	return !access("/run/systemd/system", F_OK);
}

static bool run_verb(const char *verb, const char *unit, const char *flag,
		     char problem[PROBLEM_BYTES])
{
	const char *const words[] = {"systemctl", verb, unit, flag, NULL};
	struct buffer output = BUFFER_INIT(PROBLEM_BYTES);
	bool ok = !bounded_command(TIMEOUT_S, words, &output);
	struct bytes line = output.size ? slice_until(buffer_bytes(&output), '\n')
					: BYTES_LITERAL("it gave no reason");

	if (!ok)
		problem_say(problem, ERR_STORAGE, "`systemctl %s%s%s` failed: %.*s", verb,
			    unit ? " " : "", unit ? unit : "", (int)line.size,
			    (const char *)line.data);
	buffer_fini(&output);
	return ok;
}

bool systemctl_run(const char *verb, const char *unit, char problem[PROBLEM_BYTES])
{
	return run_verb(verb, unit, NULL, problem);
}

bool systemctl_queue(const char *verb, const char *unit, char problem[PROBLEM_BYTES])
{
	return run_verb(verb, unit, "--no-block", problem);
}

static void add_property(json_t *unit, char *line)
{
	const char *name = strsep(&line, "="), *earlier = object_json_text(unit, name);

	if (line)
		json_object_set_new(unit, name,
				    json_sprintf("%s%s%s", earlier, earlier[0] ? "\n" : "", line));
}

/* An empty line ends the properties of a unit. */
static json_t *parse_units(char *text, const char *const *units)
{
	json_t *all = json_object();

	for (; *units; units++) {
		json_t *unit = json_object();
		char *line;

		while ((line = strsep(&text, "\n")) && line[0])
			add_property(unit, line);
		json_object_set_new(all, *units, unit);
	}
	return all;
}

json_t *systemctl_show(const char *const *units)
{
	static const char properties[] =
		"--property=LoadState,ActiveState,SubState,UnitFileState,Result,ExecMainStatus,Job,"
		"NRestarts,InvocationID,User,Group,SupplementaryGroups,Environment,"
		"EnvironmentFiles,MainPID";
	const char *words[SHOW_WORDS_MAX + 1] = {"systemctl", "show", properties};
	struct buffer output = BUFFER_INIT(SHOW_BYTES_MAX);
	json_t *all = NULL;

	for (size_t i = 0; units[i] && 3 + i < SHOW_WORDS_MAX; i++)
		words[3 + i] = units[i];
	if (systemctl_is_available() && !bounded_command(SHOW_TIMEOUT_S, words, &output) &&
	    buffer_append(&output, bytes_of("", 1)))
		all = parse_units((char *)output.data + BUFFER_HEADROOM, units);
	buffer_fini(&output);
	return all;
}

enum unit_state systemctl_state(const json_t *unit)
{
	const char *state = object_json_text(unit, "ActiveState");

	if (!state[0])
		return UNIT_UNKNOWN;
	if (!strcmp(state, "active") || !strcmp(state, "reloading"))
		return UNIT_RUNNING;
	if (object_json_is(unit, "LoadState", "not-found"))
		return UNIT_MISSING;
	if (!strcmp(state, "failed"))
		return UNIT_FAILED;
	/* During a boot, the job that starts a unit can wait for the network. */
	if (!strcmp(state, "inactive") && object_json_text(unit, "Job")[0])
		return UNIT_STARTING;
	if (strcmp(state, "activating") != 0)
		return UNIT_STOPPED;
	return object_json_is(unit, "NRestarts", "0") &&
			       !object_json_is(unit, "SubState", "auto-restart")
		       ? UNIT_STARTING
		       : UNIT_RESTARTING;
}

bool systemctl_is_disabled(const json_t *unit)
{
	return object_json_is(unit, "UnitFileState", "disabled") ||
	       object_json_is(unit, "UnitFileState", "masked");
}

/* Quotes can enclose the whole assignment, or its value.  The last assignment counts. */
static void find_assignment(const char *text, const char *name, char value[PATH_MAX])
{
	for (const char *at = text; (at = strstr(at, name)); at++) {
		const char *start = at + strlen(name);
		bool is_quoted = at > text && at[-1] == '"';

		if (*start++ != '=' || (at > text && !strchr(" \t\n\"", at[-1])))
			continue;
		if (!is_quoted && (*start == '"' || *start == '\'')) {
			is_quoted = true;
			start++;
		}
		snprintf(value, PATH_MAX, "%.*s",
			 (int)strcspn(start, is_quoted ? "\"'\n" : " \r\n"), start);
	}
}

bool systemctl_variable(const json_t *unit, const char *name, char ret_value[PATH_MAX])
{
	const char *files = object_json_text(unit, "EnvironmentFiles"), *inherited = getenv(name),
		   *end;
	char path[PATH_MAX], text[HOST_FILE_BYTES];

	snprintf(ret_value, PATH_MAX, "%s", inherited ? inherited : "");
	find_assignment(object_json_text(unit, "Environment"), name, ret_value);
	for (; (end = strstr(files, " (ignore_errors=")); files = strchrnul(end, '\n')) {
		files += strspn(files, "\n");
		snprintf(path, sizeof(path), "%.*s", (int)(end - files), files);
		if (host_file_read(path, text))
			find_assignment(text, name, ret_value);
	}
	return ret_value[0];
}
