/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/zip.h"

#include "shim/snapshot/bolt_format.h"
#include "shim/store/db/schema.h"
#include "shim/store/files/trailer.h"

#include <stdio.h>

/* The sizes of the fixed parts of the records. */
#define LOCAL_HEADER_BYTES 30
#define CENTRAL_HEADER_BYTES 46
#define END_BYTES 22
#define END64_BYTES 56
#define END64_LOCATOR_BYTES 20

#define FIELD_BYTES_MAX 65535 /* of a name, a comment or the extra fields */
#define NAME_BYTES 256	      /* longer names are shortened in messages */
#define EXTRA_ZIP64 1
#define FLAG_ENCRYPTED 1
#define METHOD_STORED 0
#define METHOD_DEFLATE 8

#define EXTRACT_FIRST "extract the snapshot or database with `unzip` first"

/* A header of the central directory. */
struct header {
	uint8_t fixed[CENTRAL_HEADER_BYTES];
	char name[NAME_BYTES];
	uint64_t extra_offset, extra_bytes;
	uint64_t next_offset;
};

static bool read_at(const struct zip_archive *archive, uint64_t offset, void *to, size_t size)
{
	return offset <= archive->bytes && size <= archive->bytes - offset &&
	       file_read_fully(archive->fd, to, size, (int64_t)offset);
}

static bool read_record(const struct zip_archive *archive, uint64_t offset, const char *signature,
			uint8_t *to, size_t size)
{
	return read_at(archive, offset, to, size) && !memcmp(to, signature, 4);
}

static enum err damaged(const struct zip_archive *archive, char *problem)
{
	return problem_say(problem, ERR_DAMAGED,
			   "cannot decompress %s: the archive is corrupt (invalid zip "
			   "directory). Copy it again",
			   archive->name);
}

/* --- the central directory -------------------------------------------------------------------- */

struct directory {
	uint64_t offset;
	uint64_t entries;
};

/* A comment of any content may follow the end record. */
static bool find_end(const struct zip_archive *archive, uint8_t end[END_BYTES],
		     uint64_t *ret_offset)
{
	for (uint64_t back = END_BYTES;
	     back <= archive->bytes && back <= END_BYTES + FIELD_BYTES_MAX; back++) {
		if (read_record(archive, archive->bytes - back, "PK\5\6", end, END_BYTES) &&
		    END_BYTES + bolt_number(end + 20, 2) <= back) {
			*ret_offset = archive->bytes - back;
			return true;
		}
	}
	return false;
}

static enum err find_directory(const struct zip_archive *archive, struct directory *ret_directory,
			       char *problem)
{
	uint8_t end[END_BYTES], locator[END64_LOCATOR_BYTES], end64[END64_BYTES];
	uint64_t offset = 0;

	if (!find_end(archive, end, &offset))
		return problem_say(
			problem, ERR_DAMAGED,
			"cannot decompress %s: the archive is truncated (it has no zip directory). "
			"Compare its size with the original and copy it again",
			archive->name);
	if (offset < sizeof(locator) ||
	    !read_record(archive, offset - sizeof(locator), "PK\6\7", locator, sizeof(locator))) {
		*ret_directory =
			(struct directory){bolt_number(end + 16, 4), bolt_number(end + 10, 2)};
		return ERR_OK;
	}
	if (!read_record(archive, bolt_number(locator + 8, 8), "PK\6\6", end64, sizeof(end64)))
		return damaged(archive, problem);
	*ret_directory = (struct directory){bolt_number(end64 + 48, 8), bolt_number(end64 + 32, 8)};
	return ERR_OK;
}

static bool read_header(const struct zip_archive *archive, uint64_t offset, struct header *header)
{
	size_t name_bytes;

	*header = (struct header){.name = ""};
	if (!read_record(archive, offset, "PK\1\2", header->fixed, CENTRAL_HEADER_BYTES))
		return false;
	name_bytes = bolt_number(header->fixed + 28, 2);
	header->extra_offset = offset + CENTRAL_HEADER_BYTES + name_bytes;
	header->extra_bytes = bolt_number(header->fixed + 30, 2);
	header->next_offset =
		header->extra_offset + header->extra_bytes + bolt_number(header->fixed + 32, 2);
	return read_at(archive, offset + CENTRAL_HEADER_BYTES, header->name,
		       name_bytes < NAME_BYTES ? name_bytes : NAME_BYTES - 1);
}

static bool is_ignored(const char *name)
{
	const char *slash = strrchr(name, '/');
	const char *base = slash ? slash + 1 : name;

	return (slash && !*base) || !strcmp(base, ".DS_Store") ||
	       !strncmp(name, "__MACOSX/", strlen("__MACOSX/"));
}

static enum err find_only_header(const struct zip_archive *archive, struct header *ret_header,
				 char *problem)
{
	struct directory directory = {0};
	struct header header;
	char second[NAME_BYTES] = "";
	unsigned long long files = 0;
	enum err e = find_directory(archive, &directory, problem);

	if (e)
		return e;
	for (uint64_t i = 0; i < directory.entries; i++) {
		if (!read_header(archive, directory.offset, &header))
			return damaged(archive, problem);
		directory.offset = header.next_offset;
		if (is_ignored(header.name))
			continue;
		if (++files == 1)
			*ret_header = header;
		else if (files == 2)
			memcpy(second, header.name, sizeof(second));
	}
	if (!files)
		return problem_say(problem, ERR_STORAGE,
				   "%s is a zip archive without files: create the archive again",
				   archive->name);
	if (files > 1)
		return problem_say(problem, ERR_STORAGE,
				   "%s is a zip archive with %llu files (%.80s, %.80s%s), and"
				   " kedge reads only an archive with one: " EXTRACT_FIRST,
				   archive->name, files, ret_header->name, second,
				   files > 2 ? ", ..." : "");
	return ERR_OK;
}

/* --- the entry -------------------------------------------------------------------------------- */

/* Each 32-bit field that is saturated has its value in the Zip64 field, in this order. */
static bool read_zip64(const struct zip_archive *archive, const struct header *header,
		       struct zip_entry *entry)
{
	uint64_t *const fields[] = {&entry->bytes, &entry->compressed_bytes, &entry->offset};
	uint64_t offset = header->extra_offset, end = offset + header->extra_bytes;
	uint8_t bytes[8];

	while (offset + 4 <= end && read_at(archive, offset, bytes, 4) &&
	       bolt_number(bytes, 2) != EXTRA_ZIP64)
		offset += 4 + bolt_number(bytes + 2, 2);
	offset += 4;
	for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
		if (*fields[i] != UINT32_MAX)
			continue;
		if (offset + 8 > end || !read_at(archive, offset, bytes, 8))
			return false;
		*fields[i] = bolt_number(bytes, 8);
		offset += 8;
	}
	return true;
}

/* The sizes come from the central directory: a streaming writer leaves the local ones at zero. */
static bool locate(const struct zip_archive *archive, const struct header *header,
		   struct zip_entry *entry)
{
	uint8_t local[LOCAL_HEADER_BYTES];

	*entry = (struct zip_entry){
		.is_deflated = bolt_number(header->fixed + 10, 2) == METHOD_DEFLATE,
		.crc = (uint32_t)bolt_number(header->fixed + 16, 4),
		.compressed_bytes = bolt_number(header->fixed + 20, 4),
		.bytes = bolt_number(header->fixed + 24, 4),
		.offset = bolt_number(header->fixed + 42, 4),
	};
	if (!read_zip64(archive, header, entry) ||
	    !read_record(archive, entry->offset, "PK\3\4", local, sizeof(local)))
		return false;
	entry->offset +=
		LOCAL_HEADER_BYTES + bolt_number(local + 26, 2) + bolt_number(local + 28, 2);
	return entry->offset <= archive->bytes &&
	       entry->compressed_bytes <= archive->bytes - entry->offset;
}

enum err zip_find_only_file(const struct zip_archive *archive, struct zip_entry *ret_entry,
			    char problem[STORE_PROBLEM_BYTES])
{
	struct header header = {.name = ""};
	enum err e = find_only_header(archive, &header, problem);
	unsigned method = (unsigned)bolt_number(header.fixed + 10, 2);

	if (e)
		return e;
	if (bolt_number(header.fixed + 8, 2) & FLAG_ENCRYPTED)
		return problem_say(problem, ERR_STORAGE,
				   "%s is an encrypted zip archive: " EXTRACT_FIRST, archive->name);
	if (method != METHOD_STORED && method != METHOD_DEFLATE)
		return problem_say(problem, ERR_STORAGE,
				   "%s uses zip compression method %u, and kedge reads only"
				   " deflate: " EXTRACT_FIRST,
				   archive->name, method);
	return locate(archive, &header, ret_entry) ? ERR_OK : damaged(archive, problem);
}
