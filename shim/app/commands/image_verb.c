/* SPDX-License-Identifier: Apache-2.0 */
/* image_verb.c - `kedge image prepare`. */
#include "shim/app/cli/verb.h"

#include "deploy/machine/system/systemctl.h"
#include "shim/app/cli/location.h"
#include "shim/app/commands/image_check.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/replace_file.h"
#include "shim/net/cert_dir.h"
#include "shim/store/files/data_files.h"
#include "shim/store/files/datadir.h"
#include "sync/enrol/file.h"

#include <dirent.h>
#include <errno.h>
#include <ftw.h>
#include <stdlib.h>
#include <unistd.h>

#define OPERATION "prepare the image"
#define OPEN_DIRECTORIES_MAX 8

struct image_task {
	const struct invocation *call;
	struct config config;
	bool is_dry_run;
	struct out result; /* its list of deleted paths is open */
	char problem[PROBLEM_BYTES];
};

/* --- deleting --------------------------------------------------------------------------------- */

static int delete_entry(const char *path, const struct stat *file, int type, struct FTW *position)
{
	(void)file;
	(void)type;
	(void)position;
	return remove(path);
}

static enum err delete_tree(struct image_task *task, const char *directory, const char *name)
{
	char path[PATH_BYTES];
	struct stat file;

	if (lstat(path_join(directory, name, path), &file) && errno == ENOENT)
		return ERR_OK;
	if (!task->is_dry_run &&
	    (nftw(path, delete_entry, OPEN_DIRECTORIES_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) ||
	     !directory_sync(directory)))
		return problem_say(task->problem, ERR_STORAGE,
				   "cannot delete %s: %s. Fix the cause, and repeat the command",
				   path, strerror(errno));
	if (task->call->format == OUTPUT_TEXT)
		plain_line(stdout, "%s %s", task->is_dry_run ? "Would delete" : "Deleted", path);
	out_bytes(&task->result, NULL, bytes_of_string(path));
	return ERR_OK;
}

/* The data directory may be a mount point, or contain the operator's files.  The lock stays,
 * because this command holds it. */
static int is_state(const struct dirent *entry)
{
	return data_file_find(entry->d_name) && !data_file_is(entry->d_name, FILE_TLS) &&
	       strcmp(entry->d_name, STORE_LOCK_NAME) != 0;
}

static enum err delete_data(struct image_task *task)
{
	const char *data_dir = task->config.data_dir;
	struct dirent **entries = NULL;
	int count = scandir(data_dir, &entries, is_state, alphasort);
	enum err e = ERR_OK;

	if (count < 0 && errno != ENOENT)
		return problem_say(task->problem, ERR_STORAGE, "cannot read %s: %s", data_dir,
				   strerror(errno));
	for (int i = 0; i < count; i++) {
		if (!e)
			e = delete_tree(task, data_dir, entries[i]->d_name);
		free(entries[i]);
	}
	free(entries);
	return e;
}

/* The key goes first, because only the certificate shows that kedge generated the two. */
static enum err delete_certificate(struct image_task *task, const char *name)
{
	const char *directory = task->config.cert_dir;
	char key[NAME_MAX], certificate[NAME_MAX];
	enum err e;

	snprintf(key, sizeof(key), "%s.key", name);
	snprintf(certificate, sizeof(certificate), "%s.crt", name);
	if (!cert_dir_is_generated(directory, name)) {
		if (file_exists(directory, key))
			plain_line(stderr,
				   "kedge: warning: kedge did not generate %s/%s, so it stays, and "
				   "all copies will share it.",
				   directory, key);
		return ERR_OK;
	}
	e = delete_tree(task, directory, key);
	return e ? e : delete_tree(task, directory, certificate);
}

static enum err delete_state(struct image_task *task)
{
	static const char *const names[] = {"client", "server", "ca"};
	bool has_auto_tls = task->config.auto_tls && !task->config.cert_file[0];
	enum err e = delete_data(task);

	if (!e && has_auto_tls)
		e = delete_tree(task, task->config.data_dir, "key.pem");
	if (!e && has_auto_tls)
		e = delete_tree(task, task->config.data_dir, "cert.pem");
	for (size_t i = 0; !e && task->config.cert_dir[0] && i < sizeof(names) / sizeof(*names);
	     i++)
		e = delete_certificate(task, names[i]);
	return e;
}

/* --- the command ------------------------------------------------------------------------------ */

static enum err load_config(struct image_task *task)
{
	struct findings findings = {0};
	bool is_valid;

	if (access(SERVICE_CONFIG_FILE, R_OK) || chdir("/")) /* systemd starts the server in / */
		return problem_say(task->problem, ERR_MALFORMED,
				   "cannot read %s: %s. As root, run `kedge setup server` first",
				   SERVICE_CONFIG_FILE, strerror(errno));
	is_valid = config_load_file(&task->config, SERVICE_CONFIG_FILE, &findings) &&
		   !findings.wrong_count && config_name_data_dir(&task->config);
	findings_fini(&findings);
	if (!is_valid)
		return problem_say(task->problem, ERR_MALFORMED,
				   "the configuration is invalid. Run `kedge config check`");
	return ERR_OK;
}

static enum err check(struct image_task *task)
{
	enum err e = image_check_machine(&task->config, task->problem);

	if (e || invocation_has(task->call, "--discard-data"))
		return e;
	return image_check_data(task->config.data_dir, task->problem);
}

/* A stop also fails if the unit is not installed, which is no error here. */
static enum err stop_units(struct image_task *task)
{
	static const char *const units[] = {"kedge-join.service", "kedge.socket", "kedge.service"};
	char ignored[PROBLEM_BYTES];

	for (size_t i = 0; systemctl_is_available() && i < sizeof(units) / sizeof(*units); i++)
		if (!systemctl_run("stop", units[i], task->problem) &&
		    systemctl_run("is-active", units[i], ignored))
			return ERR_STORAGE;
	return ERR_OK;
}

/* The checks are repeated under the lock, because a client may have written before the stop. */
static enum err stop_and_delete(struct image_task *task)
{
	enum err e = stop_units(task);
	int lock = -1;

	if (!e && file_exists(task->config.data_dir, STORE_LOCK_NAME))
		e = datadir_lock(task->config.data_dir, &lock, task->problem);
	if (!e)
		e = check(task);
	if (!e)
		e = delete_state(task);
	datadir_unlock(lock);
	return e;
}

static enum err prepare(struct image_task *task)
{
	enum err e = load_config(task);

	if (!e)
		e = check(task);
	if (!e)
		e = task->is_dry_run ? delete_state(task) : stop_and_delete(task);
	fflush(stdout);
	if (!e)
		image_check_warn();
	return e;
}

int image_prepare_run(const struct invocation *call)
{
	struct image_task task = {.call = call, .is_dry_run = invocation_has(call, "--dry-run")};
	enum err e;

	if (!config_init(&task.config))
		return verb_cannot("out of memory", OPERATION);
	out_init(&task.result);
	out_truth(&task.result, "dry-run", task.is_dry_run);
	out_begin_list(&task.result, "deleted");
	e = prepare(&task);
	out_end(&task.result);
	config_fini(&task.config);
	if (!e && call->format != OUTPUT_TEXT)
		return verb_print(call, &task.result);
	out_fini(&task.result);
	if (e)
		return verb_cannot(task.problem, OPERATION);
	puts(task.is_dry_run ? "Dry run: nothing was changed."
			     : "The image is ready. Do not start kedge or k3s before you copy it.");
	return EXIT_OK;
}
