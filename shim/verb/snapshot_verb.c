/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/verb/verb.h"

#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/config/config.h"
#include "shim/config/flag.h"
#include "shim/copy/input_file.h"
#include "shim/copy/save.h"
#include "shim/pair/in_sync.h"
#include "shim/verb/snapshot_keep.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct snapshot_args {
	const char *file;
	const char *data_dir;
	const char *config_file; /* which names it */
	struct restore_how how;
	int64_t keep; /* 0: file is a file, else a folder */
	bool json;
};

static const char usage[] =
	"Usage:\n"
	"  kedge snapshot save FILE --data-dir DIR\n"
	"      Saves a snapshot of the data directory DIR, whose server may be running,\n"
	"      and verifies it.  An existing FILE is replaced only if it is empty or a\n"
	"      snapshot.  A symbolic link is followed.  FILE may be a pipe, or - for\n"
	"      standard output; messages then go to standard error.  With --config-file\n"
	"      CONFIG instead of --data-dir, DIR is the one that the configuration names.\n"
	"      From another machine: etcdctl --endpoints URL snapshot save FILE\n"
	"  kedge snapshot save FOLDER --keep N --data-dir DIR\n"
	"      The same into a new file of FOLDER, named by the time; then removes the\n"
	"      oldest such files until N are left.\n"
	"  kedge snapshot restore FILE --data-dir NEWDIR [--policy heal|rollback]\n"
	"                         [--bump-revision N | --keep-history]\n"
	"      Makes the new data folder NEWDIR from FILE.  It gets an identity of its own and\n"
	"      its revision moves forward by N (1000000000), so that clients notice.\n"
	"      Where it syncs with others, `heal` takes back from them what came after the "
	"snapshot,\n"
	"      and `rollback` undoes it there, too: the snapshot wins over all that the other "
	"side\n"
	"      has when both meet again.\n"
	"  kedge snapshot status FILE [--write-out json]\n"
	"      Checks FILE and tells its revision, keys and size.\n"
	"\n"
	"restore and status also read a FILE that is compressed with gzip, zip or zstd, a\n"
	"pipe, or - for standard input.  Compressed files and pipes need room for an\n"
	"uncompressed copy in $TMPDIR (default: /var/tmp).\n";

static bool parse_policy(const char *text, bool *ret_rolls_back)
{
	*ret_rolls_back = !strcmp(text, "rollback");
	if (*ret_rolls_back || !strcmp(text, "heal"))
		return true;
	plain_line(stderr,
		   "--policy=%s: say heal (what came after the snapshot comes back from the sites"
		   " that have it) or rollback (it is undone there, too)",
		   text);
	return false;
}

static bool parse(int count, char **args, struct snapshot_args *parsed)
{
	const struct flag flags[] = {
		{"--data-dir", .value = &parsed->data_dir},
		{"--config-file", .value = &parsed->config_file},
		{"--keep-history", .is_said = &parsed->how.keeps_history},
		{0},
	};

	for (int i = 0; i < count; i++) {
		const char *value, *arg = args[i];

		if (flag_take(count, args, &i, flags))
			continue;
		if ((value = flag_value(count, args, &i, "--bump-revision"))) {
			if (!flag_revisions(value, &parsed->how.bump_revision))
				return false;
		} else if ((value = flag_value(count, args, &i, "--policy"))) {
			if (!parse_policy(value, &parsed->how.rolls_back))
				return false;
		} else if ((value = flag_value(count, args, &i, "--keep"))) {
			if (!int_parse(value, 1, SNAPSHOTS_KEPT_MAX, &parsed->keep)) {
				plain_line(stderr, "--keep=%s: say a count from 1 to %d", value,
					   SNAPSHOTS_KEPT_MAX);
				return false;
			}
		} else if ((value = flag_value(count, args, &i, "--write-out"))) {
			parsed->json = !strcmp(value, "json");
		} else if ((arg[0] != '-' || !arg[1]) && !parsed->file) {
			parsed->file = arg;
		} else {
			plain_line(stderr, "kedge snapshot: \"%s\" is not understood", arg);
			return false;
		}
	}
	return true;
}

static int fail(enum err e, const char *problem)
{
	return verb_fail("snapshot", problem[0] ? problem : err_text(e));
}

static void report_saved(FILE *out, const char *name, const struct snapshot_status *found)
{
	plain_line(out, "Snapshot saved at %s", name);
	fprintf(out, "revision %lld, %lld keys, %lld bytes, read back\n",
		(long long)found->revision, (long long)found->total_keys,
		(long long)found->total_bytes);
}

/* Before the copy starts: a member that catches up meanwhile does not make it complete. */
static void warn_if_behind(const char *data_dir)
{
	const char *warning = in_sync_backup_warning(data_dir);

	if (warning)
		plain_line(stderr, "kedge snapshot: warning: %s", warning);
}

static int save_file(const char *data_dir, const char *path)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	struct snapshot_status found;
	enum err e;

	warn_if_behind(data_dir);
	e = save_snapshot(data_dir, path, &found, problem);
	if (e)
		return fail(e, problem);
	report_saved(stdout, path, &found);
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

	if (fd < 0 || fstat(fd, &output)) {
		plain_line(stderr, "kedge snapshot: cannot open %s for writing: %s", name,
			   strerror(errno));
		return EXIT_FAILED;
	}
	if (isatty(fd) || S_ISBLK(output.st_mode)) {
		plain_line(stderr,
			   "kedge snapshot: cannot save to %s: it is a %s; use a file or a pipe",
			   name, S_ISBLK(output.st_mode) ? "block device" : "terminal");
		return EXIT_FAILED;
	}
	signal(SIGPIPE, SIG_IGN);
	if (!is_open_as(&output, STDERR_FILENO))
		warn_if_behind(data_dir);
	e = save_to_stream(data_dir, fd, name, &found, problem);
	if (e)
		return fail(e, problem);
	if (!is_open_as(&output,
			STDERR_FILENO)) /* after 2>&1 the report would be part of the data */
		report_saved(stderr, name, &found);
	return EXIT_OK;
}

static int save_to(const char *data_dir, const char *path)
{
	char target[PATH_MAX];
	enum user_path_kind kind;
	struct stat file;
	int fd, status;

	if (!strcmp(path, "-"))
		return save_stream(data_dir, STDOUT_FILENO, "standard output");
	kind = user_path_resolve(path, target);
	/* /dev/stdout cannot be opened again if it is a socket or another user's pipe. */
	if ((kind == USER_PATH_STREAM || kind == USER_PATH_SOCKET) && !stat(target, &file) &&
	    is_open_as(&file, STDOUT_FILENO))
		return save_stream(data_dir, STDOUT_FILENO, path);
	if (kind != USER_PATH_STREAM)
		return save_file(data_dir, path);
	fd = open(target, O_WRONLY | O_APPEND | O_NOCTTY | O_CLOEXEC);
	status = save_stream(data_dir, fd, path);
	if (fd >= 0)
		close(fd);
	return status;
}

static int save(const struct snapshot_args *args)
{
	char path[4096];
	int status;

	if (!args->keep)
		return save_to(args->data_dir, args->file);
	if (!strcmp(args->file, "-")) {
		plain_line(stderr, "kedge snapshot: --keep needs a directory, not standard output");
		return EXIT_USAGE;
	}
	if (!snapshot_name(args->file, path, sizeof(path)))
		return EXIT_FAILED;
	status = save_file(args->data_dir, path);
	if (!status && !snapshot_remove_old(args->file, path, (int)args->keep))
		status = EXIT_FAILED;
	return status;
}

/* A mistake in another option, or a file that only the server may read, stops no backup. */
static int save_configured(struct snapshot_args args)
{
	struct findings findings = {0};
	struct config config;
	char line[8192];
	int status = EXIT_USAGE;

	if (!config_init(&config))
		return fail(ERR_NOMEM, "out of memory");
	if (config_load_file(&config, args.config_file, &findings) &&
	    (config.data_dir[0] || !findings.wrong_count) && config_name_data_dir(&config)) {
		args.data_dir = config.data_dir;
		status = save(&args);
	}
	for (size_t i = 0; !args.data_dir && i < findings.count; i++) {
		finding_line(&findings.list[i], line, sizeof(line));
		plain_line(stderr, "kedge snapshot: %s", line);
	}
	config_fini(&config);
	findings_fini(&findings);
	return status;
}

static int restore(const struct snapshot_args *args)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	struct input_file input;
	enum err e;

	if (args->how.keeps_history && args->how.bump_revision) {
		plain_line(stderr,
			   "--keep-history keeps the revision, too, and --bump-revision moves"
			   " it: say one of them");
		return EXIT_USAGE;
	}
	e = input_file_open(&input, args->file, problem);
	if (!e)
		e = store_snapshot_restore(input.path, args->data_dir, &args->how, problem);
	input_file_reword(&input, problem);
	input_file_close(&input);
	if (e)
		return fail(e, problem);
	plain_line(stdout, "Restored %s into %s", input.name, args->data_dir);
	if (problem[0])
		plain_line(stdout, "NOTE: %s", problem);
	verb_print_command("Start it with: kedge serve", args->data_dir);
	return EXIT_OK;
}

static int status(const struct snapshot_args *args)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	struct snapshot_status found;
	struct input_file input;
	enum err e = input_file_open(&input, args->file, problem);

	if (!e)
		e = store_snapshot_status(input.path, &found, problem);
	input_file_reword(&input, problem);
	input_file_close(&input);
	if (e)
		return fail(e, problem);
	if (args->json)
		printf("{\"hash\":%u,\"revision\":%lld,\"totalKey\":%lld,\"totalSize\":%lld}\n",
		       found.hash, (long long)found.revision, (long long)found.total_keys,
		       (long long)found.total_bytes);
	else
		printf("hash %08x, revision %lld, %lld keys, %lld bytes\n", found.hash,
		       (long long)found.revision, (long long)found.total_keys,
		       (long long)found.total_bytes);
	return EXIT_OK;
}

int snapshot_main(int arg_count, char **args)
{
	struct snapshot_args parsed = {0};
	const char *verb = arg_count > 0 ? args[0] : "";

	if (arg_count > 0 && verb_wants_help(1, args))
		return verb_usage(usage, EXIT_OK);
	if (arg_count < 1 || !parse(arg_count - 1, args + 1, &parsed))
		return verb_usage(usage, EXIT_USAGE);
	if (!strcmp(verb, "save") && parsed.file && parsed.config_file && !parsed.data_dir)
		return save_configured(parsed);
	if (parsed.config_file)
		return verb_usage(usage, EXIT_USAGE);
	if (!strcmp(verb, "save") && parsed.file && parsed.data_dir)
		return save(&parsed);
	if (!strcmp(verb, "restore") && parsed.file && parsed.data_dir)
		return restore(&parsed);
	if (!strcmp(verb, "status") && parsed.file)
		return status(&parsed);
	return verb_usage(usage, EXIT_USAGE);
}
