/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/rival.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES 4200
#define LOOKS 3

/* Bytes of the WAL's index that are locked, as in SQLite's src/wal.c and os_unix.c. */
static const struct {
	int64_t first;
	int64_t last;
} locked[] = {
	[RIVAL_WRITES] = {120, 120},
	[RIVAL_READS] = {124, 127}, /* who has 123 reads the database alone */
};

static void find_name(struct rival *rival)
{
	char path[64];
	FILE *file;

	snprintf(path, sizeof(path), "/proc/%d/comm", (int)rival->pid);
	file = fopen(path, "re");
	if (!file || !fgets(rival->name, sizeof(rival->name), file))
		rival->name[0] = 0;
	rival->name[strcspn(rival->name, "\n")] = 0;
	if (file)
		fclose(file);
}

/* 1: POSIX  ADVISORY  WRITE 4711 fd:01:1234 120 120 */
static bool take_line(const char *line, ino_t inode, enum rival_does does, struct rival *rival)
{
	unsigned long long found = 0;
	long long first = 0, last = 0;
	char kind[8] = "";
	int pid = 0;

	if (sscanf(line, "%*d: %7s %*s %*s %d %*x:%*x:%llu %lld %lld", kind, &pid, &found, &first,
		   &last) != 5 ||
	    strcmp(kind, "POSIX") != 0)
		return false;
	if (found != inode || pid <= 0 || pid == getpid() || first > locked[does].last ||
	    last < locked[does].first)
		return false;
	rival->pid = pid;
	return true;
}

bool rival_find(const char *db_path, enum rival_does does, struct rival *ret_rival)
{
	struct rival rival = {0};
	char path[PATH_BYTES], line[256];
	struct stat status;
	FILE *file;

	snprintf(path, sizeof(path), "%s-shm", db_path);
	if (stat(path, &status))
		return false;
	file = fopen("/proc/locks", "re");
	while (file && !rival.pid && fgets(line, sizeof(line), file))
		take_line(line, status.st_ino, does, &rival);
	if (file)
		fclose(file);
	if (!rival.pid)
		return false;
	find_name(&rival);
	*ret_rival = rival;
	return true;
}

void rival_words(const char *db_path, enum rival_does does, char *text, size_t text_bytes)
{
	struct rival rival = {0};
	bool is_found = false;

	/* The kernel gives its list page by page: one may be missed where others come and go. */
	for (int i = 0; i < LOOKS && !is_found; i++)
		is_found = rival_find(db_path, does, &rival);
	if (is_found && !rival.name[0]) /* of a user that is hidden */
		snprintf(text, text_bytes, "process %d", (int)rival.pid);
	else if (rival.pid)
		snprintf(text, text_bytes, "process %d (%s)", (int)rival.pid, rival.name);
	else
		snprintf(text, text_bytes, "another process");
}
