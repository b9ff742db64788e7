/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot_verb.c - `kedge snapshot save` and `status`. */
#include "shim/app/cli/verb.h"

#include "shim/app/cli/activity.h"
#include "shim/app/cli/ownership.h"
#include "shim/app/commands/hub_archive.h"
#include "shim/app/commands/snapshot_keep.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/plural.h"
#include "shim/base/stream.h"
#include "shim/pair/replication/in_sync.h"
#include "shim/snapshot/input_file.h"
#include "shim/snapshot/part.h"
#include "shim/snapshot/save.h"
#include "shim/store/files/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int fail(enum err e, const char *problem, const char *operation)
{
	return verb_cannot(problem[0] ? problem : err_text(e), "%s the snapshot", operation);
}

/* --- save ------------------------------------------------------------------------------------- */

static void print_saved(FILE *to, const char *name, const struct snapshot_status *found)
{
	plain_line(to, "Snapshot saved at %s", name);
	fprintf(to, "Verified: revision %lld, %s, %lld bytes\n", (long long)found->revision,
		COUNTED(found->total_keys, "key"), (long long)found->total_bytes);
}

/* Before the copy starts: a member that catches up meanwhile does not make it complete. */
static void warn_if_behind(const char *data_dir)
{
	const char *warning = in_sync_backup_warning(data_dir);

	if (warning)
		plain_line(stderr, "kedge: warning: %s", warning);
}

/* Prints text, or adds to the result.  The field names are those of `snapshot status`. */
static int save_file(const struct invocation *call, const char *path, struct out *out)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	struct snapshot_status found;
	enum err e;

	warn_if_behind(call->location.data_dir);
	activity_start("Saving the snapshot");
	e = save_snapshot(call->location.data_dir, path, &found, problem);
	activity_stop();
	if (e)
		return fail(e, problem, "save");
	if (call->format == OUTPUT_TEXT)
		print_saved(stdout, path, &found);
	out_bytes(out, "file", bytes_of_string(path));
	out_number(out, "revision", found.revision);
	out_number(out, "totalKey", found.total_keys);
	out_number(out, "totalSize", found.total_bytes);
	return EXIT_OK;
}

static bool is_open_as(const struct stat *file, int fd)
{
	struct stat other;

	return !fstat(fd, &other) && file->st_dev == other.st_dev && file->st_ino == other.st_ino;
}

static int save_stream(const char *data_dir, int fd, const char *name)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	struct snapshot_status found;
	struct stat output;
	enum err e;

	if (fd < 0 || fstat(fd, &output))
		return verb_cannot(strerror(errno), "open %s for writing", name);
	if (isatty(fd) || S_ISBLK(output.st_mode))
		return verb_cannot(S_ISBLK(output.st_mode)
					   ? "it is a block device. Use a file or a pipe"
					   : "it is a terminal. Use a file or a pipe",
				   "save to %s", name);
	signal(SIGPIPE, SIG_IGN);
	if (!is_open_as(&output, STDERR_FILENO))
		warn_if_behind(data_dir);
	activity_start("Saving the snapshot");
	e = save_to_stream(data_dir, fd, name, &found, problem);
	activity_stop();
	if (e)
		return fail(e, problem, "save");
	/* After 2>&1 the report would be part of the data. */
	if (!is_open_as(&output, STDERR_FILENO))
		print_saved(stderr, name, &found);
	return EXIT_OK;
}

static int save_to(const struct invocation *call, struct out *out)
{
	const char *path = call->argument, *data_dir = call->location.data_dir;
	bool is_dash = !strcmp(path, "-"), is_stdout = is_dash;
	enum user_path_kind kind = USER_PATH_STREAM;
	char target[PATH_MAX];
	struct stat file;
	int fd, status;

	if (!is_dash)
		kind = user_path_resolve(path, target);
	/* /dev/stdout cannot be opened again if it is a socket or another user's pipe. */
	if (!is_dash && (kind == USER_PATH_STREAM || kind == USER_PATH_SOCKET))
		is_stdout = !stat(target, &file) && is_open_as(&file, STDOUT_FILENO);
	if (!is_stdout && kind != USER_PATH_STREAM)
		return save_file(call, path, out);
	out_fini(out); /* stdout may carry the data, so the report is text on stderr */
	if (is_stdout)
		return save_stream(data_dir, STDOUT_FILENO, is_dash ? "standard output" : path);
	fd = open(target, O_WRONLY | O_APPEND | O_NOCTTY | O_CLOEXEC);
	status = save_stream(data_dir, fd, path);
	if (fd >= 0)
		close(fd);
	return status;
}

/* The archive is written first, but gets its name last.  A failed run then leaves neither file. */
static int save_with_archive(const struct invocation *call, const char *path, struct bytes archive,
			     struct out *out)
{
	char archive_path[PATH_MAX];
	struct part_file part;
	int status;

	if (!archive.size)
		return save_file(call, path, out);
	if (part_open(&part, hub_archive_path(path, archive_path)) ||
	    !stream_write(part.fd, archive) || fsync(part.fd))
		status = verb_cannot(strerror(errno), "write %s", archive_path);
	else
		status = save_file(call, path, out);
	if (!status && part_finish(part.path, archive_path))
		status = verb_cannot(strerror(errno), "write %s", archive_path);
	part_close(&part);
	if (!status && call->format == OUTPUT_TEXT)
		plain_line(stdout, "Files of the hub saved at %s", archive_path);
	out_bytes(out, "hub-files", bytes_of_string(archive_path));
	return status;
}

static void print_protected(const struct snapshot_series *series)
{
	for (size_t i = 0; i < series->count; i++)
		if (series->list[i].is_protected)
			plain_line(stdout, "Keeping %s/%s from before a loss, repair or restore",
				   series->directory, series->list[i].name);
}

static int save_and_delete_old(const struct invocation *call, struct snapshot_rotation *rotation,
			       struct out *out)
{
	struct buffer archive = BUFFER_INIT(HUB_ARCHIVE_BYTES_MAX);
	bool ok = (!invocation_has(call, "--hub-files") ||
		   hub_archive_build(rotation->data_dir, &archive)) &&
		  snapshot_rotation_begin(rotation, (int64_t)archive.size);

	if (rotation->is_dry_run) {
		out_truth(out, "dry-run", true);
		out_bytes(out, "would-save", bytes_of_string(rotation->path));
	} else if (ok) {
		ok = !save_with_archive(call, rotation->path, buffer_bytes(&archive), out);
	}
	ok = ok && snapshot_rotation_finish(rotation, out);
	if (ok && !rotation->is_dry_run && call->format == OUTPUT_TEXT)
		print_protected(&rotation->series);
	snapshot_rotation_fini(rotation);
	buffer_fini(&archive);
	return ok ? EXIT_OK : EXIT_FAILED;
}

/* The service's timer must be able to use a snapshot directory that root has created or filled. */
static int save_for_owner(const struct invocation *call, struct snapshot_rotation *rotation,
			  struct out *out)
{
	struct ownership ownership;
	struct stat data;
	int status;

	ownership_note(&ownership, rotation->directory);
	if (rotation->is_dry_run || stat(call->location.data_dir, &data) ||
	    data.st_uid != ownership.user)
		ownership.user = 0;
	status = save_and_delete_old(call, rotation, out);
	return ownership_restore(&ownership) ? status : EXIT_FAILED;
}

static int save_and_rotate(const struct invocation *call, struct out *out)
{
	struct snapshot_rotation rotation = {
		.directory = call->argument,
		.data_dir = call->location.data_dir,
		.keep = (int)invocation_number(call, "--keep"),
		.is_automatic = invocation_has(call, "--automatic"),
		.is_dry_run = invocation_has(call, "--dry-run"),
	};

	if (!strcmp(rotation.directory, "-"))
		return verb_usage_error(call, "--keep needs a directory, not standard output.");
	return save_for_owner(call, &rotation, out);
}

int snapshot_save_run(const struct invocation *call)
{
	bool rotates = invocation_has(call, "--keep");
	bool is_dry_run = invocation_has(call, "--dry-run");
	struct out out;
	int status;

	if (is_dry_run && !rotates)
		return verb_usage_error(call, "--dry-run needs --keep.");
	if (invocation_has(call, "--hub-files") && !rotates)
		return verb_usage_error(call, "--hub-files needs --keep.");
	if (invocation_has(call, "--automatic") && !rotates)
		return verb_usage_error(call, "--automatic needs --keep.");
	out_init(&out);
	status = rotates ? save_and_rotate(call, &out) : save_to(call, &out);
	if (!status && out.depth && (is_dry_run || call->format != OUTPUT_TEXT))
		return verb_print(call, &out);
	out_fini(&out);
	return status;
}

/* --- status ----------------------------------------------------------------------------------- */

int snapshot_status_run(const struct invocation *call)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	struct snapshot_status found;
	struct input_file input;
	struct out out;
	enum err e;

	activity_start("Verifying the snapshot");
	e = input_file_open(&input, call->argument, problem);
	if (!e)
		e = store_snapshot_status(input.path, &found, problem);
	activity_stop();
	input_file_reword(&input, problem);
	input_file_close(&input);
	if (e)
		return fail(e, problem, "verify");
	if (call->format == OUTPUT_TEXT) {
		printf("hash %08x, revision %lld, %s, %lld bytes\n", found.hash,
		       (long long)found.revision, COUNTED(found.total_keys, "key"),
		       (long long)found.total_bytes);
		return EXIT_OK;
	}
	out_init_compact(&out, json_pack("{sI sI sI sI}", "hash", (json_int_t)found.hash,
					 "revision", (json_int_t)found.revision, "totalKey",
					 (json_int_t)found.total_keys, "totalSize",
					 (json_int_t)found.total_bytes));
	return verb_print(call, &out);
}
