/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upgrade/host.h"

#include "deploy/machine/system/bounded.h"
#include "deploy/machine/upgrade/status.h"
#include "shim/base/replace_file.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define STATE_FILE UPGRADE_DIR "/state.json"
#define STATE_COPY UPGRADE_DIR "/state-copy.json"
#define SNAPSHOTS_DIR UPGRADE_DIR "/snapshots"
#define SNAPSHOT_TIMEOUT_S 1800
#define UNIT_FILE "/etc/systemd/system/" UPGRADE_SUPERVISOR_UNIT
#define WANTS_DIR "/etc/systemd/system/multi-user.target.wants"
#define UNIT_LINK WANTS_DIR "/" UPGRADE_SUPERVISOR_UNIT
#define DEFAULT_TIMEOUT_S 120
#define KILL_DELAY_S 10
#define WORDS_MAX 32
#define ERROR_LINES 4
#define PROGRAM_BYTES_MAX ((size_t)512 * 1024 * 1024)

static const char unit_text[] =
	"# `kedge upgrade run` writes this unit for one upgrade. It must run when kedge,\n"
	"# k3s or the network does not, so it depends on none of them.\n"
	"[Unit]\n"
	"Description=Supervisor of an upgrade of kedge\n"
	"RequiresMountsFor=" UPGRADE_DIR "\n"
	"ConditionPathExists=" UPGRADE_SUPERVISOR "\n"
	"StartLimitIntervalSec=0\n\n"
	"[Service]\n"
	"ExecStart=" UPGRADE_SUPERVISOR " upgrade run --supervise\n"
	"SyslogIdentifier=kedge-upgrade\n"
	"Restart=on-failure\n"
	"RestartSec=10s\n"
	"OOMScoreAdjust=-950\n"
	"LimitCORE=0\n";

bool upgrade_spawn(struct upgrade_child *child, const char *const *words)
{
	const int timeout_s = child->timeout_s ? (int)child->timeout_s : DEFAULT_TIMEOUT_S;
	struct buffer output = BUFFER_INIT(sizeof(child->output) - 1);
	char seconds[16];
	/* bounded_command() alone would leave the maintainer scripts of dpkg running. */
	const char *all[WORDS_MAX] = {"timeout", "-sKILL", seconds};

	snprintf(seconds, sizeof(seconds), "%d", timeout_s);
	for (size_t count = 3; *words; count++) {
		assert(count + 1 < WORDS_MAX);
		all[count] = *words++;
	}
	child->status = bounded_command(timeout_s + KILL_DELAY_S, all, &output);
	memcpy(child->output, buffer_bytes(&output).data, output.size);
	child->output[output.size] = 0;
	buffer_fini(&output);
	return !child->status;
}

bool upgrade_child_failed(const struct upgrade_child *child, const char *summary,
			  char why[UPGRADE_TEXT_BYTES])
{
	snprintf(why, UPGRADE_TEXT_BYTES, "%s%s", summary,
		 child->status < 0 ? " The command was killed, or took too long." : "");
	upgrade_quote(why, child->output, ERROR_LINES);
	return false;
}

static bool cannot_write(const char *path, char why[UPGRADE_TEXT_BYTES])
{
	snprintf(why, UPGRADE_TEXT_BYTES, "%s cannot be written: %s.", path, strerror(errno));
	return false;
}

bool upgrade_write_file(const char *path, struct bytes contents, mode_t mode,
			char why[UPGRADE_TEXT_BYTES])
{
	char directory[PATH_MAX];

	if (!mkdir(UPGRADE_DIR, 0755) && !directory_sync(UPGRADE_DIR "/.."))
		return cannot_write(UPGRADE_DIR, why);
	return (small_file_replace(path, contents, mode) &&
		directory_sync(user_path_directory(path, directory))) ||
	       cannot_write(path, why);
}

bool upgrade_state_load(struct upgrade_state *ret_state)
{
	json_t *json = json_load_file(STATE_FILE, 0, NULL);

	if (!json && user_path_exists(STATE_FILE)) {
		json = json_load_file(STATE_COPY, 0, NULL);
		if (!json && upgrade_supervisor_exists())
			return false;
	}
	upgrade_state_decode(json, ret_state);
	json_decref(json);
	return true;
}

bool upgrade_state_save(const struct upgrade_state *state, char why[UPGRADE_TEXT_BYTES])
{
	json_t *json = upgrade_state_encode(state);
	char *text = json_dumps(json, JSON_INDENT(1));
	const bool ok = text ? upgrade_write_file(STATE_FILE, bytes_of_string(text), 0644, why)
			     : cannot_write(STATE_FILE, why);

	if (ok)
		(void)upgrade_write_file(STATE_COPY, bytes_of_string(text), 0644, why);
	free(text);
	json_decref(json);
	return ok;
}

static bool copy_program(char why[UPGRADE_TEXT_BYTES])
{
	struct buffer program = BUFFER_INIT(PROGRAM_BYTES_MAX);
	bool ok;

	errno = small_file_take(open("/proc/self/exe", O_RDONLY | O_CLOEXEC), &program);
	ok = errno ? cannot_write(UPGRADE_SUPERVISOR, why)
		   : upgrade_write_file(UPGRADE_SUPERVISOR, buffer_bytes(&program), 0755, why);
	buffer_fini(&program);
	return ok;
}

bool upgrade_supervisor_add(char why[UPGRADE_TEXT_BYTES])
{
	struct upgrade_child child = {0};

	if (!copy_program(why) ||
	    !upgrade_write_file(UNIT_FILE, bytes_of_string(unit_text), 0644, why))
		return false;
	if ((symlink(UNIT_FILE, UNIT_LINK) && errno != EEXIST) || !directory_sync(WANTS_DIR))
		return cannot_write(UNIT_LINK, why);
	return (upgrade_spawn(&child, WORDS(UPGRADE_SUPERVISOR, "version")) &&
		upgrade_spawn(&child, WORDS("systemctl", "daemon-reload"))) ||
	       upgrade_child_failed(&child, "The supervisor cannot run.", why);
}

bool upgrade_supervisor_exists(void)
{
	return user_path_exists(UNIT_FILE) && user_path_exists(UPGRADE_SUPERVISOR);
}

void upgrade_supervisor_remove(void)
{
	(void)unlink(UNIT_LINK);
	(void)unlink(UNIT_FILE);
	(void)unlink(UPGRADE_SUPERVISOR);
	(void)unlink(UPGRADE_RESERVE);
}

void upgrade_prune_snapshots(const char *version)
{
	struct upgrade_child child = {0};
	char name[NAME_MAX];

	snprintf(name, sizeof(name), "%s.db", version);
	(void)upgrade_spawn(
		&child, WORDS("find", SNAPSHOTS_DIR, "-type", "f", "!", "-name", name, "-delete"));
}

/* The first snapshot of a version may be the only one that no bad release has touched. */
bool upgrade_save_snapshot(const char *version, char why[UPGRADE_TEXT_BYTES])
{
	struct upgrade_child child = {.timeout_s = SNAPSHOT_TIMEOUT_S};
	char path[PATH_MAX];
	bool is_first;

	snprintf(path, sizeof(path), SNAPSHOTS_DIR "/%s.db", version);
	is_first = !user_path_exists(path);
	(void)mkdir(SNAPSHOTS_DIR, 0700);
	if (!upgrade_spawn(&child, OLD_KEDGE("snapshot", "save",
					     is_first ? path : SNAPSHOTS_DIR "/retry.db")))
		return upgrade_child_failed(&child, "The snapshot cannot be saved.", why);
	if (is_first)
		upgrade_prune_snapshots(version);
	return true;
}

bool upgrade_start_units(bool is_revert)
{
	struct upgrade_child child = {0};

	if (is_revert) {
		/* The timers may have started a program that hangs or fails. */
		(void)upgrade_spawn(&child, WORDS("systemctl", "stop", "kedge-upgrade.service"));
		(void)upgrade_spawn(&child,
				    WORDS("systemctl", "reset-failed", "kedge.socket",
					  "kedge.service", "k3s.service", "kedge-upgrade.service",
					  "kedge-check.service", "kedge-renew-k3s.service"));
	}
	(void)upgrade_spawn(&child, WORDS("systemctl", "start", "--no-block", "kedge.socket"));
	return upgrade_spawn(
		&child, WORDS("systemctl", "start", "--no-block", "kedge.service", "k3s.service"));
}
