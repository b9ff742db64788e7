/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/divergence/kept_files.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "shim/store/files/set_aside.h"

static const char *const prefixes[KEPT_KINDS] = {
	[KEPT_DIVERGED] = STORE_DB_NAME ".apart-",
	[KEPT_UNCONFIRMED] = STORE_DB_NAME ".unconfirmed-",
};

enum err kept_file_name(const char *data_dir, enum kept_kind kind, char ret_path[KEPT_PATH_BYTES],
			char problem[STORE_PROBLEM_BYTES])
{
	const char *name = kind == KEPT_DIVERGED ? "apart" : "unconfirmed";

	if (set_aside_usage(data_dir, name).count < KEPT_FILES_MAX)
		return set_aside_path(data_dir, name, ret_path, problem);
	snprintf(problem, STORE_PROBLEM_BYTES,
		 "the data directory already has %d files named %sN. Move them elsewhere",
		 KEPT_FILES_MAX, prefixes[kind]);
	return ERR_STORAGE;
}

/* KEPT_KINDS: the name is not that of a kept file. */
static enum kept_kind kind_of(const char *name)
{
	for (int kind = 0; kind < KEPT_KINDS; kind++) {
		size_t size = strlen(prefixes[kind]);

		if (!strncmp(name, prefixes[kind], size) && name[size] &&
		    !name[size + strspn(name + size, "0123456789")])
			return (enum kept_kind)kind;
	}
	return KEPT_KINDS;
}

static int is_kept(const struct dirent *entry)
{
	return kind_of(entry->d_name) != KEPT_KINDS;
}

void kept_files_list(const char *data_dir, kept_file_fn *fn, void *context)
{
	struct dirent **entries = NULL;
	int count = scandir(data_dir, &entries, is_kept, versionsort);

	for (int i = 0; i < count; i++) {
		char path[KEPT_PATH_BYTES];
		struct stat status;

		snprintf(path, sizeof(path), "%s/%s", data_dir, entries[i]->d_name);
		if (!stat(path, &status))
			fn(context,
			   &(struct kept_file){.kind = kind_of(entries[i]->d_name),
					       .path = path,
					       .bytes = status.st_size,
					       .saved_ms = (int64_t)status.st_mtime * 1000});
		free(entries[i]);
	}
	free(entries);
}
