/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/snapshot_keep.h"

#include "shim/app/cli/verb.h"
#include "shim/app/commands/hub_archive.h"
#include "shim/base/disk_space.h"
#include "shim/base/limits.h"
#include "shim/base/plain.h"
#include "shim/base/replace_file.h"
#include "shim/base/small_file.h"
#include "shim/snapshot/local_snapshots.h"
#include "shim/snapshot/part.h"
#include "shim/snapshot/save.h"
#include "shim/snapshot/save_space.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define NAME_FORMAT "kedge-%Y%m%dT%H%M%SZ.db"
#define KEEP_FILE ".kedge-keep" /* has the `keep` of the last run that was not automatic */
#define SLACK_SHARE 16 /* The database may grow between its measurement and the save. */

/* A machine without a clock battery can show the same time twice, so a name that is taken is
 * skipped.  Returns why no name is known to be free, or NULL. */
static const char *choose_path(struct snapshot_rotation *rotation)
{
	time_t now = time(NULL);
	struct stat status;
	char name[SNAPSHOT_NAME_BYTES];
	struct tm date;

	do {
		if (!gmtime_r(&now, &date) || !strftime(name, sizeof(name), NAME_FORMAT, &date) ||
		    snprintf(rotation->path, PATH_MAX, "%s/%s", rotation->directory, name) >=
			    PATH_MAX)
			return "the path is too long";
		now++;
	} while (!lstat(rotation->path, &status));
	return errno == ENOENT ? NULL : strerror(errno);
}

static bool prepare_directory(struct snapshot_rotation *rotation)
{
	const char *directory = rotation->directory;
	const char *problem = choose_path(rotation);

	if (problem) {
		verb_cannot(problem, "save a snapshot in %s", directory);
		return false;
	}
	if (rotation->is_dry_run)
		return true;
	if (mkdir(directory, 0700) && errno != EEXIST) {
		verb_cannot(strerror(errno), "create the directory %s", directory);
		return false;
	}
	part_remove_left(directory, "*" PART_ENDING);
	part_remove_left(directory, ROTATED_SNAPSHOT_PATTERN ".part"); /* of earlier releases */
	return true;
}

/* An automatic run must not shorten the user's own rotation of the same directory. */
static void agree_on_count(struct snapshot_rotation *rotation)
{
	char path[PATH_MAX], text[sizeof("-2147483648\n")];
	int chosen;

	snprintf(path, sizeof(path), "%s/" KEEP_FILE, rotation->directory);
	chosen = (int)MIN(small_file_number(path, "", 0), (uint64_t)SNAPSHOTS_KEPT_MAX);
	snprintf(text, sizeof(text), "%d\n", rotation->keep);
	if (rotation->is_automatic)
		rotation->keep = MAX(rotation->keep, chosen);
	else if (!rotation->is_dry_run && chosen != rotation->keep &&
		 !small_file_replace(path, bytes_of_string(text), 0600))
		plain_line(stderr, "kedge: warning: cannot write %s: %s", path, strerror(errno));
}

static bool delete_snapshot(struct snapshot_rotation *rotation, size_t index)
{
	const char *name = rotation->series.list[index].name;
	char path[PATH_MAX], archive[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", rotation->directory, name);
	if (!rotation->is_dry_run) {
		(void)user_path_remove(hub_archive_path(path, archive), S_IFREG);
		if (unlink(path) && errno != ENOENT) {
			verb_cannot(strerror(errno), "delete the old snapshot %s", path);
			return false;
		}
	}
	json_array_append_new(rotation->deleted, json_string(name));
	snapshot_series_remove(&rotation->series, index);
	return true;
}

/* Returns the bytes that are missing for the best goal that deletions before `end` can reach.  If
 * no new snapshot fits, the server still gets back as much as possible of the space it needs. */
static int64_t bytes_to_free(const struct snapshot_series *series, size_t end,
			     const struct save_space *space, int64_t new_bytes)
{
	const int64_t goals[] = {space->desired_bytes + new_bytes,
				 space->required_bytes + new_bytes, space->required_bytes};
	int64_t reachable = space->free_bytes;

	for (size_t i = 0; i < end; i++)
		reachable += series->list[i].is_protected ? 0 : series->list[i].bytes;
	for (size_t i = 0; i < sizeof(goals) / sizeof(*goals); i++)
		if (goals[i] <= reachable)
			return goals[i] - space->free_bytes;
	return reachable - space->free_bytes;
}

static bool free_space(struct snapshot_rotation *rotation, const struct save_space *space,
		       int64_t new_bytes)
{
	struct snapshot_series *series = &rotation->series;
	int64_t missing;
	size_t end;

	if (series->count < 2 || space->free_bytes >= space->desired_bytes + new_bytes)
		return true;
	end = snapshot_series_last_intact(series, series->count - 1);
	missing = bytes_to_free(series, end, space, new_bytes);
	for (size_t skipped = 0; skipped < end && missing > 0;) {
		/* The oldest snapshots are the most likely to have been protected. */
		size_t i = series->is_order_unreadable ? end - 1 - skipped : skipped;

		if (series->list[i].is_protected) {
			skipped++;
			continue;
		}
		if (!rotation->is_dry_run)
			plain_line(stderr, "kedge: warning: deleting %s/%s to free disk space",
				   rotation->directory, series->list[i].name);
		missing -= series->list[i].bytes;
		if (!delete_snapshot(rotation, i))
			return false;
		end--;
	}
	/* Some file systems report the space as free only after a commit. */
	directory_sync(rotation->directory);
	return true;
}

static bool make_room(struct snapshot_rotation *rotation, int64_t database_bytes,
		      int64_t extra_bytes)
{
	const char *directory = rotation->directory;
	const int64_t new_bytes = database_bytes + database_bytes / SLACK_SHARE + extra_bytes;
	struct save_space space = save_space_of(directory, rotation->data_dir, database_bytes);
	char problem[STORE_PROBLEM_BYTES];

	if (rotation->is_automatic)
		save_space_spare(&space, directory, database_bytes);
	if (!free_space(rotation, &space, new_bytes))
		return false;
	if (!rotation->is_automatic || rotation->is_dry_run ||
	    disk_space_of(directory).free_bytes >= space.required_bytes + new_bytes)
		return true;
	snprintf(problem, sizeof(problem),
		 "the disk needs %lld MiB of free space to spare it. Free some space, or save to "
		 "another disk",
		 (long long)((space.required_bytes + new_bytes) / MIB) + 1);
	verb_cannot(problem, "save a snapshot in %s", directory);
	return false;
}

bool snapshot_rotation_begin(struct snapshot_rotation *rotation, int64_t extra_bytes)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	struct save_source source;
	enum err e;

	rotation->deleted = json_array();
	if (!prepare_directory(rotation))
		return false;
	e = save_measure(rotation->data_dir, &source, problem);
	if (e) {
		verb_cannot(problem[0] ? problem : err_text(e), "save the snapshot");
		return false;
	}
	if (!snapshot_series_load(&rotation->series, rotation->directory)) {
		verb_cannot(strerror(errno), "list the snapshots in %s", rotation->directory);
		return false;
	}
	rotation->cluster_id = source.cluster_id;
	return make_room(rotation, source.bytes, extra_bytes);
}

bool snapshot_rotation_finish(struct snapshot_rotation *rotation, struct out *out)
{
	struct snapshot_series *series = &rotation->series;
	size_t old_count, spared = 0;
	bool ok = true;

	if (!rotation->is_dry_run) /* The server may have replaced its database meanwhile. */
		rotation->cluster_id = save_cluster_id(rotation->path);
	snapshot_series_add(series, strrchr(rotation->path, '/') + 1, rotation->data_dir,
			    rotation->cluster_id);
	agree_on_count(rotation);
	old_count = series->count - MIN(series->count, (size_t)rotation->keep);
	snapshot_series_limit_protected(series, old_count);
	if (series->is_order_unreadable) /* The file lists at most this many. */
		spared = (size_t)rotation->keep + SNAPSHOTS_PROTECTED_MAX;
	for (size_t i = old_count; ok && i-- > spared;)
		ok = series->list[i].is_protected || delete_snapshot(rotation, i);
	if (!rotation->is_dry_run && !series->is_order_unreadable)
		snapshot_series_write(series);
	out_json(out, rotation->is_dry_run ? "would-delete" : "deleted",
		 json_incref(rotation->deleted));
	out_begin_list(out, "protected");
	for (size_t i = 0; i < series->count; i++)
		if (series->list[i].is_protected)
			out_bytes(out, NULL, bytes_of_string(series->list[i].name));
	out_end(out);
	return ok && !series->is_order_unreadable;
}

void snapshot_rotation_fini(struct snapshot_rotation *rotation)
{
	snapshot_series_fini(&rotation->series);
	json_decref(rotation->deleted);
}
