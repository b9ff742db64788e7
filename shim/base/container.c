/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/container.h"

#include "shim/base/small_file.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static uint64_t read_limit(const char *root, const char *tree, const char *group, const char *name)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/sys/fs/cgroup%s%s/%s", root, tree, group, name);
	return small_file_number(path, "", UINT64_MAX); /* also for "max" */
}

/* From the group outwards: a container may see itself as the outermost, whatever it is called. */
static uint64_t lowest(const char *root, const char *tree, char *group, const char *name)
{
	uint64_t least = UINT64_MAX;

	for (;;) {
		uint64_t bytes;

		if (!strcmp(group, "/"))
			*group = '\0';
		bytes = read_limit(root, tree, group, name);
		least = bytes < least ? bytes : least;
		if (!*group)
			return least;
		*strrchr(group, '/') = '\0';
	}
}

static bool has_word(const char *list, const char *word)
{
	size_t size = strlen(word);

	for (const char *at = list; at; at = strchr(at, ',') ? strchr(at, ',') + 1 : NULL)
		if (!strncmp(at, word, size) && (!at[size] || at[size] == ','))
			return true;
	return false;
}

/* LINE is "number:controllers:/group"; version 2 has no controllers there. */
static uint64_t limit_of(const char *root, char *line)
{
	char *controllers = strchr(line, ':');
	char *group = controllers ? strchr(controllers + 1, ':') : NULL;

	if (!group || group[1] != '/')
		return UINT64_MAX;
	*controllers++ = *group++ = '\0';
	group[strcspn(group, "\n")] = '\0';
	if (!*controllers)
		return lowest(root, "", group, "memory.max");
	if (has_word(controllers, "memory"))
		return lowest(root, "/memory", group, "memory.limit_in_bytes");
	return UINT64_MAX;
}

uint64_t container_memory_bytes(const char *root)
{
	char path[PATH_MAX], *line = NULL;
	size_t capacity = 0;
	uint64_t least = UINT64_MAX;
	FILE *file;

	snprintf(path, sizeof(path), "%s/proc/self/cgroup", root);
	file = fopen(path, "re");
	if (!file)
		return UINT64_MAX;
	while (getline(&line, &capacity, file) >= 0) {
		uint64_t bytes = limit_of(root, line);

		least = bytes < least ? bytes : least;
	}
	free(line);
	fclose(file);
	return least;
}

uint64_t usable_memory_bytes(const char *root)
{
	long pages = sysconf(_SC_PHYS_PAGES);
	uint64_t machine =
		pages > 0 ? (uint64_t)pages * (uint64_t)sysconf(_SC_PAGESIZE) : UINT64_MAX;
	uint64_t container = container_memory_bytes(root);

	return container < machine ? container : machine;
}
