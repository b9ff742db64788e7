/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/migrate/wal_tail.h"

#include "api/reader.h"
#include "shim/snapshot/bolt_format.h"
#include "shim/store/files/trailer.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* A record: its size in 8 bytes, little endian, of which the highest tells how many bytes of
 * padding follow; then walpb.Record: 1 type, 3 data.  Zeros are room that was reserved. */
#define SIZE_BYTES 8
#define RECORD_BYTES_MAX (256 * 1024 * 1024)
#define TYPE_ENTRY 2
#define WAL_NAME_BYTES 64 /* SEQUENCE-INDEX.wal, in hex */

/* raftpb.Entry: 3 index. */
static int64_t entry_index(struct bytes record)
{
	struct bytes entry = reader_find(record, 3, FIELD_BYTES).bytes;

	if (reader_find(record, 1, FIELD_VARINT).value != TYPE_ENTRY)
		return 0;
	return (int64_t)reader_find(entry, 3, FIELD_VARINT).value;
}

/* The record at a place; false at the end, or where it breaks off. */
static bool record_read(int fd, int64_t *at, int64_t *newest)
{
	uint8_t head[SIZE_BYTES];
	uint64_t size;
	uint8_t *data;
	bool read;

	if (!file_read_fully(fd, head, sizeof(head), *at))
		return false;
	size = bolt_number(head, SIZE_BYTES - 1);
	if (!size || size > RECORD_BYTES_MAX)
		return false;
	data = malloc(size);
	read = data && file_read_fully(fd, data, size, *at + SIZE_BYTES);
	if (read) {
		int64_t index = entry_index(bytes_of(data, size));

		*newest = index > *newest ? index : *newest;
		*at += SIZE_BYTES + (int64_t)size + (head[7] & 0x80 ? head[7] & 7 : 0);
	}
	free(data);
	return read;
}

static int64_t newest_entry(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	int64_t newest = 0, at = 0;

	while (fd >= 0 && record_read(fd, &at, &newest))
		;
	if (fd >= 0)
		close(fd);
	return newest;
}

/* Names sort by age. */
static bool last_file(const char *folder, char ret_name[WAL_NAME_BYTES])
{
	DIR *wal = opendir(folder);
	const struct dirent *entry;

	ret_name[0] = 0;
	while (wal && (entry = readdir(wal))) {
		size_t size = strlen(entry->d_name);

		if (size > 4 && size < WAL_NAME_BYTES &&
		    !strcmp(entry->d_name + size - 4, ".wal") &&
		    strcmp(entry->d_name, ret_name) > 0)
			memcpy(ret_name, entry->d_name, size + 1);
	}
	if (wal)
		closedir(wal);
	return ret_name[0] != 0;
}

/* SEQUENCE-INDEX.wal: the index that its first entry has.  A file that was begun just now has none,
 * and those before are in the file before it. */
static int64_t entry_before(const char *name)
{
	const char *index = strchr(name, '-');

	return index ? (int64_t)strtoull(index + 1, NULL, 16) - 1 : 0;
}

void wal_tail_look(struct source *source, int64_t applied)
{
	char name[WAL_NAME_BYTES];
	char *folder = path_beside(source->name, "../wal"), *path = NULL;
	int64_t newest = 0;
	bool found;

	if (!folder)
		return;
	found = last_file(folder, name);
	if (found && asprintf(&path, "%s/%s", folder, name) >= 0) {
		newest = newest_entry(path);
		newest = newest ? newest : entry_before(name);
		free(path);
	}
	free(folder);
	if (!found)
		source_remark(source, EXTENT_UNSURE,
			      "The source is an etcd database without its write-ahead log "
			      "(member/wal). If that etcd was killed, its latest writes are only "
			      "in the log and were NOT imported. A snapshot from `etcdctl snapshot "
			      "save` contains all writes.");
	else if (newest > applied)
		source_remark(
			source, EXTENT_SHORT,
			"The source etcd was killed: the last %lld entries of its write-ahead log "
			"(member/wal) are not in its database and were NOT imported. To import "
			"them, start that etcd again, stop it with SIGTERM, and repeat the import.",
			(long long)(newest - applied));
}
