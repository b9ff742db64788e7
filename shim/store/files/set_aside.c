/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/set_aside.h"

#include "shim/store/files/data_files.h"
#include "shim/store/files/datadir.h"
#include "shim/store/store.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define PREFIX STORE_DB_NAME "."
#define DIGITS_MAX 9
#define PATH_BYTES_MAX (PATH_MAX - 32) /* leaves room for a suffix or a file name */

struct aside_name {
	struct bytes kind;
	int number;	   /* 0: the name has none */
	bool is_companion; /* the WAL of a database, or its index */
};

static bool parse_name(const char *name, struct aside_name *ret_name)
{
	const char *kind, *end, *rest;

	if (!data_file_is(name, FILE_KEPT))
		return false;
	kind = name + strlen(PREFIX);
	rest = end = kind + strspn(kind, "abcdefghijklmnopqrstuvwxyz");
	if (end[0] == '-' && isdigit((unsigned char)end[1]))
		rest += 1 + strspn(end + 1, "0123456789");
	if (rest - end > 1 + DIGITS_MAX ||
	    (*rest && strcmp(rest, "-wal") != 0 && strcmp(rest, "-shm") != 0))
		return false;
	*ret_name =
		(struct aside_name){bytes_of(kind, (size_t)(end - kind)),
				    rest == end ? 0 : (int)strtol(end + 1, NULL, 10), *rest != 0};
	return true;
}

bool set_aside_is_name(const char *name)
{
	struct aside_name parsed;

	return parse_name(name, &parsed);
}

/* The size of a file, or of the database in a directory. */
static int64_t bytes_at(int directory, const char *name)
{
	char inside[NAME_MAX + sizeof("/" STORE_DB_NAME)];
	struct stat status;

	snprintf(inside, sizeof(inside), "%s/" STORE_DB_NAME, name);
	if (!fstatat(directory, inside, &status, 0) || !fstatat(directory, name, &status, 0))
		return status.st_size;
	return 0;
}

struct set_aside_usage set_aside_usage(const char *data_dir, const char *kind)
{
	struct set_aside_usage usage = {0};
	DIR *directory = opendir(data_dir);
	const struct dirent *entry;

	if (!directory)
		return usage;
	while ((entry = readdir(directory))) {
		struct aside_name name;

		if (!parse_name(entry->d_name, &name) ||
		    (kind && !bytes_equal(name.kind, bytes_of_string(kind))))
			continue;
		usage.count += !name.is_companion;
		usage.newest = MAX(usage.newest, name.number);
		usage.bytes += bytes_at(dirfd(directory), entry->d_name);
	}
	closedir(directory);
	return usage;
}

enum err set_aside_path(const char *data_dir, const char *kind, char ret_path[PATH_MAX],
			char problem[PROBLEM_BYTES])
{
	int number = set_aside_usage(data_dir, kind).newest, size;

	do
		size = snprintf(ret_path, PATH_MAX, "%s/" PREFIX "%s-%d", data_dir, kind, ++number);
	while (size < PATH_BYTES_MAX && !access(ret_path, F_OK));
	if (size >= PATH_BYTES_MAX)
		return problem_say(problem, ERR_MALFORMED,
				   "the path of the data directory is too long");
	if (errno != ENOENT)
		return problem_say(problem, ERR_STORAGE, "cannot access %s: %s", ret_path,
				   strerror(errno));
	return ERR_OK;
}

static enum err link_companion(const char *database, const char *path, const char *suffix,
			       char *problem)
{
	char from[PATH_MAX + 8], to[PATH_MAX + 8];

	snprintf(from, sizeof(from), "%s%s", database, suffix);
	snprintf(to, sizeof(to), "%s%s", path, suffix);
	if (link(from, to) && errno != ENOENT)
		return problem_say(problem, ERR_STORAGE, "cannot create the hard link %s: %s", to,
				   strerror(errno));
	return ERR_OK;
}

/* The WAL has both names while the database moves, so no crash can separate the two. */
enum err set_aside_rename(const char *from, const char *to, char problem[PROBLEM_BYTES])
{
	char copy[PATH_MAX], ignored[PROBLEM_BYTES] = "";
	const char *directory;
	enum err e = link_companion(from, to, "-wal", problem);

	snprintf(copy, sizeof(copy), "%s", to);
	directory = dirname(copy);
	if (!e)
		e = link_companion(from, to, "-shm", problem);
	if (!e)
		e = datadir_sync(directory, problem);
	if (!e && rename(from, to) && errno != ENOENT)
		e = problem_say(problem, ERR_STORAGE, "cannot rename %s: %s", from,
				strerror(errno));
	if (e) {
		(void)datadir_remove_stray_links(to, ignored);
		return e;
	}
	e = datadir_sync(directory, problem);
	return e ? e : datadir_remove_stray_links(from, problem);
}

enum err set_aside_database(const char *data_dir, const char *path, char problem[PROBLEM_BYTES])
{
	char database[PATH_MAX];
	enum err e;

	snprintf(database, sizeof(database), "%s/" STORE_DB_NAME, data_dir);
	e = set_aside_rename(database, path, problem);
	return e ? e : datadir_sync(data_dir, problem);
}
