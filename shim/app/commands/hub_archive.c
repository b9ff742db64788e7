/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/hub_archive.h"

#include "shim/app/cli/verb.h"
#include "shim/base/small_file.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define ENDING ".hub-files.tar"
#define PACKAGED_FILES "{/etc/kedge,/etc/systemd/system/kedge*.d,/var/lib/kedge/{tls,fleet,twins}}"
#define TAR_FILE_CHANGED 1 /* the exit status of GNU tar */
#define ATTEMPTS_MAX 3

const char *hub_archive_path(const char *snapshot_path, char ret_path[PATH_MAX])
{
	snprintf(ret_path, PATH_MAX, "%.*s" ENDING, (int)(strlen(snapshot_path) - strlen(".db")),
		 snapshot_path);
	return ret_path;
}

/* Returns 0 or an errno. */
static int run_tar(const char **words, struct buffer *archive, int *ret_status)
{
	posix_spawn_file_actions_t actions;
	int ends[2], error, read_error;
	char *const *arguments;
	pid_t pid = 0;

	if (pipe2(ends, O_CLOEXEC))
		return errno;
	memcpy((void *)&arguments, (const void *)&words, sizeof(arguments)); /* drops const */
	posix_spawn_file_actions_init(&actions);
	error = posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
	if (!error)
		error = posix_spawnp(&pid, words[0], &actions, NULL, arguments, environ);
	posix_spawn_file_actions_destroy(&actions);
	close(ends[1]);
	archive->size = 0;
	read_error = small_file_take(ends[0], archive);
	if (!error && waitpid(pid, ret_status, 0) < 0)
		error = errno;
	return error ? error : read_error;
}

/* Returns NULL or the cause of the failure.  The hub replaces its keys and lists atomically, so the
 * last attempt is usable even if the hub has written during it. */
static const char *pack(const char **words, struct buffer *archive)
{
	int error, status = 0, attempts = 0;

	do
		error = run_tar(words, archive, &status);
	while (!error && WEXITSTATUS(status) == TAR_FILE_CHANGED && ++attempts < ATTEMPTS_MAX);
	if (error)
		return error == ENOENT ? "tar is missing. Install GNU tar" : strerror(error);
	if (!WIFEXITED(status) || WEXITSTATUS(status) > TAR_FILE_CHANGED || !archive->size)
		return "tar has failed. See the messages above";
	return NULL;
}

static const char *pack_with_settings(const char *sync_dir, struct buffer *archive)
{
	/* The audit logs would exceed the limit, and a restore must not overwrite them. */
	const char *start[] = {"tar",
			       "--ignore-failed-read",
			       "--exclude=var/lib/kedge/fleet/audit.log*",
			       "--exclude=var/lib/kedge/fleet/twins",
			       "--exclude=var/lib/kedge/twins/*/audit.log*",
			       "-C/",
			       "-cf-",
			       "--",
			       sync_dir + 1};
	size_t count = sizeof(start) / sizeof(*start);
	const char **words, *cause = "out of memory";
	glob_t found = {0};

	glob(PACKAGED_FILES, GLOB_BRACE, NULL, &found);
	words = (const char **)calloc(count + found.gl_pathc + 1, sizeof(*words));
	if (words) {
		memcpy((void *)words, (const void *)start, sizeof(start));
		for (size_t i = 0; i < found.gl_pathc; i++)
			words[count++] = found.gl_pathv[i] + 1;
		cause = pack(words, archive);
	}
	free((void *)words);
	globfree(&found);
	return cause;
}

/* Returns 0 or an errno.  It reads the file, because tar only warns about an I/O error. */
static int check_readable(const char *sync_dir, const char *name)
{
	struct buffer contents = BUFFER_INIT(HUB_ARCHIVE_BYTES_MAX);
	char path[PATH_MAX + NAME_MAX];
	int error;

	snprintf(path, sizeof(path), "%s/%s", sync_dir, name);
	error = small_file_take(open(path, O_RDONLY | O_CLOEXEC), &contents);
	buffer_fini(&contents);
	return error;
}

bool hub_archive_build(const char *data_dir, struct buffer *archive)
{
	char absolute[PATH_MAX], sync_dir[PATH_MAX + sizeof("/sync")];
	const char *cause;
	int error;

	if (data_dir[0] != '/' && realpath(data_dir, absolute))
		data_dir = absolute;
	snprintf(sync_dir, sizeof(sync_dir), "%s/sync", data_dir);
	error = check_readable(sync_dir, "ca.pem");
	if (error == ENOENT)
		return true;
	if (!error)
		error = check_readable(sync_dir, "sites.txt");
	cause = error && error != ENOENT ? strerror(error) : pack_with_settings(sync_dir, archive);
	if (cause)
		verb_cannot(cause, "archive the hub's files in %s", sync_dir);
	return !cause;
}
