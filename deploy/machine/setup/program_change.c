/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/program_change.h"

#include "deploy/machine/setup/managed_files.h"
#include "deploy/machine/system/systemctl.h"
#include "shim/base/user_path.h"
#include "sync/core/object/object_json.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define UNVERIFIED_FILE "/var/lib/kedge-setup/unverified-program"
#define SETTLE_S 3

bool program_change_begin(struct setup *setup, const char *path)
{
	char previous[PATH_MAX + sizeof(PREVIOUS_ENDING)];

	snprintf(previous, sizeof(previous), "%s" PREVIOUS_ENDING, path);
	if (!setup->has_systemd || access(path, F_OK) ||
	    (user_path_exists(UNVERIFIED_FILE) && user_path_exists(previous)))
		return true;
	setup_say(setup, SETUP_CHANGES, "Keep the installed program as %s.", previous);
	if (setup->is_dry_run)
		return true;
	if ((unlink(previous) && errno != ENOENT) || link(path, previous))
		return setup_fail("cannot create %s: %s", previous, strerror(errno));
	return setup_write_file(UNVERIFIED_FILE, BYTES_LITERAL(""), 0600);
}

/* The operator may have put a wrapper with another name around kedge. */
static bool check_process(const char *name, const json_t *unit, const char *path)
{
	char link[PATH_MAX], running[PATH_MAX] = "", installed[PATH_MAX];

	snprintf(link, sizeof(link), "/proc/%s/exe", object_json_text(unit, "MainPID"));
	if (readlink(link, running, sizeof(running) - 1) < 0 ||
	    !strstr(basename(running), "kedge") ||
	    (realpath(path, installed) && !strcmp(running, installed)))
		return true;
	return setup_fail("%s runs %s instead of %s. Remove any override that `systemctl cat %s` "
			  "shows, and restart that service",
			  name, running, path, name);
}

static bool check_stable(const char *name, const json_t *before, const json_t *after)
{
	const enum unit_state state = systemctl_state(before);

	return (state != UNIT_RUNNING && state != UNIT_RESTARTING) ||
	       (systemctl_state(after) == UNIT_RUNNING &&
		object_json_is(after, "InvocationID", object_json_text(before, "InvocationID"))) ||
	       setup_fail("%s does not keep running. For details, run `journalctl -u %s`", name,
			  name);
}

bool program_change_verify(const struct setup *setup, const char *path)
{
	static const char *const names[] = {"kedge", "kedge-witness", "kedge-fleet", NULL};
	json_t *before = NULL, *after;
	bool ok = true;

	if (setup->is_dry_run || !setup->has_systemd)
		return true;
	if (user_path_exists(UNVERIFIED_FILE)) {
		before = systemctl_show(names);
		sleep(SETTLE_S);
	}
	after = systemctl_show(names);
	for (const char *const *name = names; ok && *name; name++)
		ok = check_stable(*name, json_object_get(before, *name),
				  json_object_get(after, *name)) &&
		     check_process(*name, json_object_get(after, *name), path);
	json_decref(before);
	json_decref(after);
	if (ok)
		unlink(UNVERIFIED_FILE);
	return ok;
}
