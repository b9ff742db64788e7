/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/snapshot_keep.h"

#include "shim/app/cli/verb.h"
#include "shim/base/small_file.h"
#include "shim/snapshot/part.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define NAME_FORMAT "kedge-%Y%m%dT%H%M%SZ.db"
#define NAME_BYTES 32
#define ORDER_NAME ".kedge-order" /* one name in each line, the oldest first */
#define DIGITS_8 "[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]"
#define DIGITS_6 "[0-9][0-9][0-9][0-9][0-9][0-9]"
#define NAME_PATTERN "kedge-" DIGITS_8 "T" DIGITS_6 "Z.db"

/* A machine without a clock battery can show the same time twice, so a name that is taken is
 * skipped. */
static bool choose_path(struct snapshot_rotation *rotation)
{
	time_t now = time(NULL);
	struct stat status;
	char name[NAME_BYTES];
	struct tm date;

	do {
		if (!gmtime_r(&now, &date) || !strftime(name, sizeof(name), NAME_FORMAT, &date) ||
		    snprintf(rotation->path, PATH_MAX, "%s/%s", rotation->directory, name) >=
			    PATH_MAX)
			return false;
		now++;
	} while (!lstat(rotation->path, &status));
	return true;
}

bool snapshot_name(struct snapshot_rotation *rotation)
{
	const char *directory = rotation->directory;

	if (!choose_path(rotation)) {
		verb_cannot("the path is too long", "save a snapshot in %s", directory);
		return false;
	}
	if (rotation->is_dry_run)
		return true;
	if (mkdir(directory, 0700) && errno != EEXIST) {
		verb_cannot(strerror(errno), "create the directory %s", directory);
		return false;
	}
	part_remove_left(directory, NAME_PATTERN ".part"); /* as earlier releases named them */
	return true;
}

static int is_ours(const struct dirent *entry)
{
	return !fnmatch(NAME_PATTERN, entry->d_name, 0);
}

/* kedge creates only regular files; a link or a directory with such a name is the user's. */
static bool is_regular(int directory, const char *name)
{
	struct stat status;

	return !fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW) && S_ISREG(status.st_mode);
}

/* --- the order of the snapshots --------------------------------------------------------------- */

struct ranked_snapshot {
	char name[NAME_BYTES];
	size_t place; /* the line in the order file; a higher one was saved later */
	bool is_listed;
};

static int by_age(const void *left, const void *right)
{
	const struct ranked_snapshot *a = left, *b = right;

	if (a->place != b->place)
		return a->place < b->place ? -1 : 1;
	return a->is_listed != b->is_listed ? b->is_listed - a->is_listed
					    : strcmp(a->name, b->name);
}

/* The snapshots are in the order of their names.  One that the file does not list, because an older
 * release saved it, ranks after the listed ones that have an earlier name. */
static void rank(struct ranked_snapshot *snapshots, size_t count, const char *order_path)
{
	static char order[(SNAPSHOTS_KEPT_MAX + 1) * NAME_BYTES];
	size_t latest = 0;

	if (small_file_read(order_path, order, sizeof(order)) < 0)
		order[0] = 0;
	for (size_t i = 0; i < count; i++) {
		const char *line = strstr(order, snapshots[i].name);

		snapshots[i].is_listed = line;
		snapshots[i].place = line ? (size_t)(line - order) + 1 : latest;
		latest = MAX(latest, snapshots[i].place);
	}
	qsort(snapshots, count, sizeof(*snapshots), by_age);
}

/* If the file cannot be written, as on a full disk, the next rotation goes by the names. */
static void write_order(const struct ranked_snapshot *kept, size_t count, const char *fresh,
			const char *order_path)
{
	struct buffer text = BUFFER_INIT((SNAPSHOTS_KEPT_MAX + 1) * NAME_BYTES);
	bool ok = true;

	for (size_t i = 0; ok && i < count; i++)
		ok = buffer_append_format(&text, "%s\n", kept[i].name);
	if (ok && buffer_append_format(&text, "%s\n", fresh))
		small_file_replace(order_path, buffer_bytes(&text), 0644);
	buffer_fini(&text);
}

/* --- deleting --------------------------------------------------------------------------------- */

/* Returns the earlier snapshots in the order of their names, or NULL with errno. */
static struct ranked_snapshot *list_others(const char *directory, int fd, const char *fresh,
					   size_t *ret_count)
{
	struct dirent **entries = NULL;
	int found = scandir(directory, &entries, is_ours, alphasort);
	struct ranked_snapshot *snapshots =
		found >= 0 ? calloc((size_t)found + 1, sizeof(*snapshots)) : NULL;

	*ret_count = 0;
	for (int i = 0; i < found; i++) {
		const char *name = entries[i]->d_name;

		if (snapshots && strcmp(name, fresh) != 0 && is_regular(fd, name))
			memcpy(snapshots[(*ret_count)++].name, name, strlen(name) + 1);
		free(entries[i]);
	}
	free(entries);
	return snapshots;
}

static bool remove_oldest(const struct snapshot_rotation *rotation, int fd, struct out *deleted)
{
	const char *fresh = strrchr(rotation->path, '/') + 1;
	size_t count, others_max = (size_t)rotation->keep - 1, excess;
	struct ranked_snapshot *snapshots = list_others(rotation->directory, fd, fresh, &count);
	char order_path[PATH_MAX];
	bool ok = true;

	if (!snapshots)
		return false;
	snprintf(order_path, sizeof(order_path), "%s/" ORDER_NAME, rotation->directory);
	rank(snapshots, count, order_path);
	excess = count > others_max ? count - others_max : 0;
	for (size_t i = excess; ok && i-- > 0;) {
		out_bytes(deleted, NULL, bytes_of_string(snapshots[i].name));
		ok = rotation->is_dry_run || !unlinkat(fd, snapshots[i].name, 0);
	}
	if (ok && !rotation->is_dry_run)
		write_order(snapshots + excess, count - excess, fresh, order_path);
	free(snapshots);
	return ok;
}

bool snapshot_remove_old(const struct snapshot_rotation *rotation, struct out *deleted)
{
	int fd = open(rotation->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool ok = fd >= 0 ? remove_oldest(rotation, fd, deleted)
			  : rotation->is_dry_run && errno == ENOENT;

	if (!ok)
		verb_cannot(strerror(errno), "delete old snapshots in %s", rotation->directory);
	if (fd >= 0)
		close(fd);
	return ok;
}
