/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/snapshot_series.h"

#include "shim/base/crc32c.h"
#include "shim/base/loss_note.h"
#include "shim/base/plain.h"
#include "shim/base/small_file.h"
#include "shim/snapshot/local_snapshots.h"
#include "shim/snapshot/save.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#define ORDER_NAME ".kedge-order"
#define ORDER_BYTES ((size_t)(SNAPSHOTS_KEPT_MAX + SNAPSHOTS_PROTECTED_MAX) * 48)
#define CHECKSUM_FORMAT "crc32c %08x\n"
#define CHECKSUM_BYTES 16
#define DAMAGE_UNKNOWN UINT32_MAX

/* The loss note, and the databases that a repair or a pair has given up (set_aside.h). */
#define TRACE_PATTERN                                                                              \
	"@(" LOSS_NOTE_NAME "|" STORE_DB_NAME ".@(corrupt|damaged|apart|left)?(-+([0-9])))"

/* --- the order -------------------------------------------------------------------------------- */

static int by_age(const void *left, const void *right)
{
	const struct series_entry *a = left, *b = right;

	if (a->place != b->place)
		return a->place < b->place ? -1 : 1;
	return a->is_listed != b->is_listed ? b->is_listed - a->is_listed
					    : strcmp(a->name, b->name);
}

static bool has_valid_checksum(const char *order, size_t size)
{
	char line[CHECKSUM_BYTES + 1];

	if (size < CHECKSUM_BYTES)
		return false;
	size -= CHECKSUM_BYTES;
	snprintf(line, sizeof(line), CHECKSUM_FORMAT, crc32c(0, bytes_of(order, size)));
	return !strcmp(order + size, line);
}

/* The format of release 0.5.0. */
static bool has_only_names(const char *order, size_t size)
{
	const char *line = order;

	while (!fnmatch(ROTATED_SNAPSHOT_PATTERN "\n*", line, 0))
		line += strcspn(line, "\n") + 1;
	return size && line == order + size;
}

/* Returns why the file cannot be used, or NULL.  A missing file lists nothing. */
static const char *load_order(const char *path, char order[ORDER_BYTES])
{
	ssize_t size = small_file_read(path, order, ORDER_BYTES);

	if (size < 0)
		return errno == ENOENT ? NULL : strerror(errno);
	if (has_valid_checksum(order, (size_t)size) || has_only_names(order, (size_t)size))
		return NULL;
	return "the file is corrupt";
}

/* The snapshots are in the order of their names.  One that the file does not list, because an older
 * release saved it, ranks after the listed ones that have an earlier name. */
static void read_order(struct snapshot_series *series)
{
	static char order[ORDER_BYTES];
	char path[PATH_MAX];
	const char *problem;
	size_t latest = 0;

	snprintf(path, sizeof(path), "%s/" ORDER_NAME, series->directory);
	problem = load_order(path, order);
	if (problem) {
		plain_line(stderr,
			   "kedge: cannot read %s: %s. If this persists, copy the old snapshots"
			   " that you need, and delete this file",
			   path, problem);
		series->is_order_unreadable = true;
		order[0] = 0;
	}
	for (size_t i = 0; i < series->count; i++) {
		struct series_entry *entry = &series->list[i];
		char *line = strstr(order, entry->name);

		entry->is_listed = line;
		entry->place = line ? (size_t)(line - order) + 1 : latest;
		latest = MAX(latest, entry->place);
		if (!line || line[strlen(entry->name)] != ' ')
			continue;
		entry->damage = (uint32_t)strtoul(line + strlen(entry->name), &line, 16);
		entry->is_protected = !strncmp(line, " 1", 2);
	}
	qsort(series->list, series->count, sizeof(*series->list), by_age);
}

void snapshot_series_write(const struct snapshot_series *series)
{
	struct buffer text = BUFFER_INIT(ORDER_BYTES);
	char path[PATH_MAX];
	bool ok = true;

	snprintf(path, sizeof(path), "%s/" ORDER_NAME, series->directory);
	for (size_t i = 0; ok && i < series->count; i++)
		ok = buffer_append_format(&text, "%s %x %d\n", series->list[i].name,
					  series->list[i].damage, series->list[i].is_protected);
	if (ok && buffer_append_format(&text, CHECKSUM_FORMAT, crc32c(0, buffer_bytes(&text))))
		small_file_replace(path, buffer_bytes(&text), 0644);
	buffer_fini(&text);
}

/* --- protection ------------------------------------------------------------------------------- */

/* An error counts as damage.  Its value is constant, so that a lasting error protects only one
 * snapshot and does not displace the other protected ones. */
static uint32_t damage_of(const char *data_dir)
{
	DIR *directory = opendir(data_dir);
	const struct dirent *entry;
	uint32_t damage = 0;
	struct stat file;

	while (directory && (errno = 0, entry = readdir(directory))) {
		if (fnmatch(TRACE_PATTERN, entry->d_name, FNM_EXTMATCH))
			continue;
		if (!fstatat(dirfd(directory), entry->d_name, &file, 0))
			damage += crc32c((uint32_t)(file.st_mtim.tv_sec ^ file.st_mtim.tv_nsec),
					 bytes_of_string(entry->d_name));
		else if (errno != ENOENT)
			break;
	}
	if (errno && errno != ENOENT) {
		plain_line(stderr, "kedge: warning: cannot check %s for signs of data loss: %s",
			   data_dir, strerror(errno));
		damage = DAMAGE_UNKNOWN;
	}
	if (directory)
		closedir(directory);
	return damage;
}

static bool is_intact(const struct snapshot_series *series, size_t index)
{
	char path[PATH_MAX], problem[STORE_PROBLEM_BYTES];
	struct snapshot_status status;

	snprintf(path, sizeof(path), "%s/%s", series->directory, series->list[index].name);
	return series->list[index].cluster_id && !store_snapshot_status(path, &status, problem);
}

size_t snapshot_series_last_intact(const struct snapshot_series *series, size_t last)
{
	for (size_t i = last + 1; i-- > 0;)
		if (is_intact(series, i))
			return i;
	return last;
}

/* The disk that damaged the database may have damaged the last snapshot too. */
static void protect_predecessor(struct snapshot_series *series, size_t index)
{
	const struct series_entry *after = &series->list[index], *before;

	while (index > 0 && !series->list[index - 1].cluster_id)
		index--;
	if (!index || !after->cluster_id)
		return;
	before = &series->list[index - 1];
	if (!before->is_protected && (before->cluster_id != after->cluster_id ||
				      (after->damage && after->damage != before->damage)))
		series->list[snapshot_series_last_intact(series, index - 1)].is_protected = true;
}

/* Returns NULL if there are few enough.  A series of losses must not displace the only snapshot
 * that has the data, so this is the one that exceeds the next protected snapshot the least. */
static struct series_entry *find_dispensable(struct snapshot_series *series, size_t count)
{
	struct series_entry *previous = NULL, *found = NULL;
	int64_t least_bytes = INT64_MAX;
	size_t protected_count = 0;

	for (struct series_entry *entry = series->list; entry < series->list + count; entry++) {
		if (!entry->is_protected)
			continue;
		if (previous && previous->bytes - entry->bytes <= least_bytes) {
			least_bytes = previous->bytes - entry->bytes;
			found = previous;
		}
		previous = entry;
		protected_count++;
	}
	return protected_count > SNAPSHOTS_PROTECTED_MAX ? found : NULL;
}

void snapshot_series_limit_protected(struct snapshot_series *series, size_t count)
{
	struct series_entry *entry;

	while ((entry = find_dispensable(series, count)))
		entry->is_protected = false;
}

/* --- the list --------------------------------------------------------------------------------- */

static int is_ours(const struct dirent *entry)
{
	return !fnmatch(ROTATED_SNAPSHOT_PATTERN, entry->d_name, 0);
}

static struct series_entry *append(struct snapshot_series *series, const char *name,
				   uint64_t cluster_id)
{
	struct series_entry *entry = &series->list[series->count++];

	*entry = (struct series_entry){.cluster_id = cluster_id};
	memcpy(entry->name, name, strnlen(name, sizeof(entry->name) - 1));
	return entry;
}

/* A link or a directory with such a name is the user's.  A file that cannot be examined may be a
 * protected snapshot, so the order file must keep its line. */
static bool is_snapshot(struct snapshot_series *series, const char *path, struct stat *ret_file)
{
	if (!lstat(path, ret_file))
		return S_ISREG(ret_file->st_mode);
	if (errno != ENOENT) {
		plain_line(stderr, "kedge: cannot access %s: %s", path, strerror(errno));
		series->is_order_unreadable = true;
	}
	return false;
}

bool snapshot_series_load(struct snapshot_series *series, const char *directory)
{
	struct dirent **entries = NULL;
	int found = scandir(directory, &entries, is_ours, alphasort);
	char path[PATH_MAX];
	struct stat file;

	*series = (struct snapshot_series){.directory = directory};
	if (found < 0 && errno != ENOENT)
		return false;
	series->list = calloc((size_t)found + 2, sizeof(*series->list));
	for (int i = 0; i < found; i++) {
		snprintf(path, sizeof(path), "%s/%s", directory, entries[i]->d_name);
		if (series->list && is_snapshot(series, path, &file))
			append(series, entries[i]->d_name, save_cluster_id(path))->bytes =
				file.st_size;
		free(entries[i]);
	}
	free((void *)entries);
	if (!series->list)
		return false;
	read_order(series);
	for (size_t i = 1; i < series->count; i++)
		protect_predecessor(series, i);
	return true;
}

void snapshot_series_fini(struct snapshot_series *series)
{
	free(series->list);
	*series = (struct snapshot_series){0};
}

void snapshot_series_add(struct snapshot_series *series, const char *name, const char *data_dir,
			 uint64_t cluster_id)
{
	append(series, name, cluster_id)->damage = damage_of(data_dir);
	protect_predecessor(series, series->count - 1);
}

void snapshot_series_remove(struct snapshot_series *series, size_t index)
{
	series->count--;
	memmove(&series->list[index], &series->list[index + 1],
		(series->count - index) * sizeof(*series->list));
}
