/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/local_snapshots.h"

#include "shim/store/files/datadir.h"

#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct snapshot_search {
	char (*paths)[PATH_MAX];
	struct timespec *times;
	size_t count, count_max;
};

static bool is_rotated(const char *name)
{
	return !fnmatch(ROTATED_SNAPSHOT_PATTERN, name, 0);
}

/* Places that seem to be missing are kept, because the sandbox of a unit may hide them. */
void local_snapshots_remember(const char *data_dir, const char *path)
{
	char old[BACKUP_PLACES_BYTES], places[BACKUP_PLACES_BYTES], place[PATH_MAX];
	char *rest = old, *slash, *line;
	size_t size, count = 1;

	if (!realpath(path, place) || strchr(place, '\n')) {
		datadir_mark_backup(data_dir);
		return;
	}
	slash = strrchr(place, '/');
	if (slash && slash > place && is_rotated(slash + 1))
		*slash = 0;
	size = (size_t)snprintf(places, sizeof(places), "%s\n", place);
	datadir_backup_places(data_dir, old);
	while (count < LOCAL_SNAPSHOT_PLACES_MAX && (line = strsep(&rest, "\n"))) {
		if (line[0] != '/' || !strcmp(line, place) ||
		    size + strlen(line) + 1 >= sizeof(places))
			continue;
		size += (size_t)snprintf(places + size, sizeof(places) - size, "%s\n", line);
		count++;
	}
	datadir_mark_backup_at(data_dir, places);
}

static bool is_later(struct timespec a, struct timespec b)
{
	return a.tv_sec != b.tv_sec ? a.tv_sec > b.tv_sec : a.tv_nsec > b.tv_nsec;
}

static void add_file(struct snapshot_search *search, const char *name)
{
	char path[PATH_MAX];
	struct stat file;
	size_t at = 0;

	if (!realpath(name, path) || stat(path, &file) || !S_ISREG(file.st_mode) ||
	    access(path, R_OK))
		return;
	for (; at < search->count && !is_later(file.st_mtim, search->times[at]); at++)
		if (!strcmp(search->paths[at], path))
			return;
	if (at == search->count_max)
		return;
	search->count += search->count < search->count_max;
	for (size_t i = search->count - 1; i > at; i--) {
		memcpy(search->paths[i], search->paths[i - 1], PATH_MAX);
		search->times[i] = search->times[i - 1];
	}
	memcpy(search->paths[at], path, strlen(path) + 1);
	search->times[at] = file.st_mtim;
}

static void add_place(struct snapshot_search *search, const char *place)
{
	DIR *directory = opendir(place);
	const struct dirent *entry;
	char path[PATH_MAX];

	if (!directory) {
		add_file(search, place);
		return;
	}
	while ((entry = readdir(directory)))
		if (is_rotated(entry->d_name) &&
		    snprintf(path, sizeof(path), "%s/%s", place, entry->d_name) < PATH_MAX)
			add_file(search, path);
	closedir(directory);
}

size_t local_snapshots(const char *data_dir, char (*paths)[PATH_MAX], size_t paths_max)
{
	struct snapshot_search search = {
		.paths = paths,
		.times = calloc(paths_max + 1, sizeof(*search.times)),
		.count_max = paths_max,
	};
	char places[BACKUP_PLACES_BYTES], *rest = places, *line;

	if (!search.times)
		return 0;
	datadir_backup_places(data_dir, places);
	while ((line = strsep(&rest, "\n")))
		if (line[0] == '/')
			add_place(&search, line);
	add_place(&search, PACKAGED_SNAPSHOT_DIR);
	free(search.times);
	return search.count;
}
