/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/bolt.h"

#include "shim/snapshot/bolt_format.h"
#include "shim/store/db/schema.h"
#include "shim/store/files/trailer.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define PAGE_BYTES_MIN 1024
#define PAGE_BYTES_MAX 65536

struct bolt {
	char *path;
	int fd;
	int64_t data_bytes;
	bool is_snapshot;
	uint64_t page_bytes;
	uint64_t page_end; /* the number of pages */
	uint64_t root;
	uint64_t transaction;
};

enum err bolt_damaged(const struct bolt *bolt, const char *what, char problem[STORE_PROBLEM_BYTES])
{
	return problem_say(problem, ERR_DAMAGED,
			   "cannot read %s: the file is corrupt (%s). Copy it again, or take a "
			   "new snapshot with `etcdctl snapshot save FILE`",
			   bolt->path, what);
}

/* --- meta pages ------------------------------------------------------------------------------- */

static bool meta_is_whole(const uint8_t *meta)
{
	return bolt_number(meta, 4) == BOLT_MAGIC && bolt_number(meta + 4, 4) == BOLT_VERSION &&
	       bolt_number(meta + BOLT_META_SUMMED_BYTES, 8) == bolt_sum(meta);
}

bool bolt_is_one(struct bytes beginning)
{
	return beginning.size >= BOLT_HEAD_BYTES + 4 &&
	       bolt_number(beginning.data + BOLT_HEAD_BYTES, 4) == BOLT_MAGIC;
}

/* Uses the meta page at this offset if it is valid and newer.  The offset of the second meta page
 * is the page size, which is unknown if the first one is corrupt. */
static void meta_try(struct bolt *bolt, int64_t at)
{
	uint8_t page[BOLT_HEAD_BYTES + BOLT_META_BYTES];
	const uint8_t *meta = page + BOLT_HEAD_BYTES;
	uint64_t page_bytes, transaction;

	if (at + (int64_t)sizeof(page) > bolt->data_bytes ||
	    !file_read_fully(bolt->fd, page, sizeof(page), at) || !meta_is_whole(meta))
		return;
	page_bytes = bolt_number(meta + 8, 4);
	transaction = bolt_number(meta + 48, 8);
	if (page_bytes < PAGE_BYTES_MIN || page_bytes > PAGE_BYTES_MAX ||
	    (page_bytes & (page_bytes - 1)) || (at && (uint64_t)at != page_bytes) ||
	    (bolt->page_bytes && transaction <= bolt->transaction))
		return;
	bolt->transaction = transaction;
	bolt->page_bytes = page_bytes;
	bolt->root = bolt_number(meta + 16, 8);
	bolt->page_end = bolt_number(meta + 40, 8);
}

static enum err metas_read(struct bolt *bolt, char *problem)
{
	meta_try(bolt, 0);
	for (int64_t at = PAGE_BYTES_MIN; at <= PAGE_BYTES_MAX; at *= 2)
		meta_try(bolt, at);
	if (!bolt->page_bytes)
		return bolt_damaged(bolt, "both meta pages are invalid", problem);
	if (bolt->page_end > (uint64_t)bolt->data_bytes / bolt->page_bytes)
		return bolt_damaged(bolt, "it is truncated", problem);
	return ERR_OK;
}

/* --- the file --------------------------------------------------------------------------------- */

static enum err sum_check(struct bolt *bolt, char *problem)
{
	bool fits = false;

	if (!bolt->is_snapshot)
		return ERR_OK;
	if (!trailer_fits(bolt->fd, bolt->data_bytes, &fits))
		return problem_say(problem, ERR_STORAGE,
				   "cannot read %s to its end. Check the disk that it is on",
				   bolt->path);
	return fits ? ERR_OK : bolt_damaged(bolt, "its SHA-256 does not match", problem);
}

static enum err file_open(struct bolt *bolt, char *problem)
{
	struct stat status;

	bolt->fd = open(bolt->path, O_RDONLY | O_CLOEXEC);
	if (bolt->fd < 0 || fstat(bolt->fd, &status) || !S_ISREG(status.st_mode))
		return problem_say(problem, ERR_STORAGE,
				   "cannot open %s: %s. Check its path, owner and permissions",
				   bolt->path,
				   bolt->fd < 0 ? strerror(errno) : "not a regular file");
	/* A process that writes to a bbolt file holds an exclusive flock(). */
	if (flock(bolt->fd, LOCK_SH | LOCK_NB) && errno == EWOULDBLOCK)
		return problem_say(problem, ERR_STORAGE,
				   "cannot read %s: it is in use by a running etcd. Import from "
				   "that etcd with --endpoints, or stop it first",
				   bolt->path);
	bolt->is_snapshot = trailer_is_there(status.st_size);
	bolt->data_bytes = status.st_size - (bolt->is_snapshot ? SNAPSHOT_TRAILER_BYTES : 0);
	return metas_read(bolt, problem);
}

enum err bolt_open(const char *path, struct bolt **ret_bolt, char problem[STORE_PROBLEM_BYTES])
{
	struct bolt *bolt = calloc(1, sizeof(*bolt));
	enum err e;

	if (bolt)
		bolt->path = strdup(path);
	if (!bolt || !bolt->path) {
		free(bolt);
		return problem_say(problem, fault(ERR_NOMEM, "a file"), "out of memory");
	}
	e = file_open(bolt, problem);
	if (!e)
		e = sum_check(bolt, problem);
	if (e)
		bolt_close(bolt);
	else
		*ret_bolt = bolt;
	return e;
}

void bolt_close(struct bolt *bolt)
{
	if (!bolt)
		return;
	if (bolt->fd >= 0)
		close(bolt->fd);
	free(bolt->path);
	free(bolt);
}

const char *bolt_path(const struct bolt *bolt)
{
	return bolt->path;
}

int64_t bolt_file_bytes(const struct bolt *bolt)
{
	return bolt->data_bytes + (bolt->is_snapshot ? SNAPSHOT_TRAILER_BYTES : 0);
}

bool bolt_is_snapshot(const struct bolt *bolt)
{
	return bolt->is_snapshot;
}

uint64_t bolt_transaction(const struct bolt *bolt)
{
	return bolt->transaction;
}

/* --- the tree --------------------------------------------------------------------------------- */

/* A page on the path from the root to the cursor's position. */
struct level {
	uint8_t *data; /* on the heap; NULL for the inline page of a bucket */
	struct bytes page;
	uint64_t next; /* the index of the next element */
	uint64_t count;
	bool is_branch;
};

struct bolt_cursor {
	struct bolt *bolt;
	uint64_t root;	    /* 0: the bucket's only page is `in_parent` */
	uint8_t *in_parent; /* a heap copy of the inline page of a small bucket */
	size_t in_parent_bytes;
	struct level levels[BOLT_DEPTH_MAX];
	size_t depth;
	uint8_t *last; /* a heap copy of the previous key */
	size_t last_bytes;
	uint64_t pages_left; /* detects loops: a scan reads no page twice */
	bool has_buckets;    /* the cursor returns only buckets; else it skips them */
	bool is_missing;     /* the bucket does not exist, and counts as empty */
};

static enum err damaged(const struct bolt_cursor *cursor, const char *what, char *problem)
{
	return bolt_damaged(cursor->bolt, what, problem);
}

static enum err out_of_memory(char *problem)
{
	return problem_say(problem, fault(ERR_NOMEM, "a page"), "out of memory");
}

static void level_pop(struct bolt_cursor *cursor)
{
	free(cursor->levels[--cursor->depth].data);
}

/* Takes ownership of `data`, even on failure. */
static enum err level_push(struct bolt_cursor *cursor, uint8_t *data, struct bytes page,
			   char *problem)
{
	uint64_t kind = bolt_number(page.data + 8, 2);
	struct level level = {
		.data = data,
		.page = page,
		.count = bolt_number(page.data + 10, 2),
		.is_branch = kind == BOLT_IS_BRANCH,
	};
	const char *what = NULL;

	if (kind != BOLT_IS_BRANCH && kind != BOLT_IS_LEAF)
		what = "a page is neither a branch nor a leaf";
	else if (BOLT_HEAD_BYTES + level.count * BOLT_ELEMENT_BYTES > page.size)
		what = "a page has more elements than fit in it";
	else if (cursor->depth == BOLT_DEPTH_MAX)
		what = "its tree is too deep";
	if (what) {
		free(data);
		return damaged(cursor, what, problem);
	}
	cursor->levels[cursor->depth++] = level;
	return ERR_OK;
}

/* Returns the size of a page with its overflow pages, or 0 if its header is invalid. */
static uint64_t page_size(struct bolt_cursor *cursor, uint64_t page, const uint8_t *head)
{
	const struct bolt *bolt = cursor->bolt;
	uint64_t pages = 1 + bolt_number(head + 12, 4);

	if (bolt_number(head, 8) != page || pages > bolt->page_end - page ||
	    pages > cursor->pages_left || pages > BOLT_PAGE_BYTES_MAX / bolt->page_bytes)
		return 0;
	cursor->pages_left -= pages;
	return pages * bolt->page_bytes;
}

static enum err page_push(struct bolt_cursor *cursor, uint64_t page, char *problem)
{
	const struct bolt *bolt = cursor->bolt;
	uint8_t head[BOLT_HEAD_BYTES];
	uint8_t *data;
	uint64_t size;
	int64_t at;

	if (page < 2 || page >= bolt->page_end)
		return damaged(cursor, "a page number is out of range", problem);
	at = (int64_t)(page * bolt->page_bytes);
	if (!file_read_fully(bolt->fd, head, sizeof(head), at))
		return damaged(cursor, "a page cannot be read", problem);
	size = page_size(cursor, page, head);
	if (!size)
		return damaged(cursor, "a page header is invalid", problem);
	data = malloc(size);
	if (!data)
		return out_of_memory(problem);
	if (!file_read_fully(bolt->fd, data, size, at)) {
		free(data);
		return damaged(cursor, "a page cannot be read", problem);
	}
	return level_push(cursor, data, bytes_of(data, size), problem);
}

static enum err root_push(struct bolt_cursor *cursor, char *problem)
{
	while (cursor->depth)
		level_pop(cursor);
	free(cursor->last);
	cursor->last = NULL;
	cursor->pages_left = cursor->bolt->page_end;
	if (cursor->is_missing)
		return ERR_OK;
	if (cursor->root)
		return page_push(cursor, cursor->root, problem);
	if (cursor->in_parent_bytes < BOLT_HEAD_BYTES)
		return damaged(cursor, "a bucket has no page", problem);
	return level_push(cursor, NULL, bytes_of(cursor->in_parent, cursor->in_parent_bytes),
			  problem);
}

/* --- elements --------------------------------------------------------------------------------- */

struct element {
	struct bytes key;
	struct bytes value; /* of a leaf */
	uint64_t page;	    /* of a branch */
	uint64_t flags;
};

static enum err element_read(struct bolt_cursor *cursor, const struct level *level, uint64_t i,
			     struct element *ret_element, char *problem)
{
	uint64_t at = BOLT_HEAD_BYTES + i * BOLT_ELEMENT_BYTES;
	const uint8_t *from = level->page.data + at;
	uint64_t place = at + bolt_number(from + (level->is_branch ? 0 : 4), 4);
	uint64_t key_bytes = bolt_number(from + (level->is_branch ? 4 : 8), 4);
	uint64_t value_bytes = level->is_branch ? 0 : bolt_number(from + 12, 4);

	if (place + key_bytes + value_bytes > level->page.size)
		return damaged(cursor, "a value extends past its page", problem);
	*ret_element = (struct element){
		.key = bytes_of(level->page.data + place, key_bytes),
		.value = bytes_of(level->page.data + place + key_bytes, value_bytes),
		.page = level->is_branch ? bolt_number(from + 8, 8) : 0,
		.flags = level->is_branch ? 0 : bolt_number(from, 4),
	};
	return ERR_OK;
}

static enum err key_remember(struct bolt_cursor *cursor, struct bytes key, char *problem)
{
	uint8_t *copy;

	if (cursor->last && bytes_compare(key, bytes_of(cursor->last, cursor->last_bytes)) <= 0)
		return damaged(cursor, "keys are out of order", problem);
	copy = realloc(cursor->last, key.size + 1);
	if (!copy)
		return out_of_memory(problem);
	if (key.size)
		memcpy(copy, key.data, key.size);
	cursor->last = copy;
	cursor->last_bytes = key.size;
	return ERR_OK;
}

enum err bolt_cursor_next(struct bolt_cursor *cursor, struct bytes *ret_key,
			  struct bytes *ret_value, char problem[STORE_PROBLEM_BYTES])
{
	struct element element = {0};
	enum err e = ERR_OK;

	assert(cursor);
	while (!e && cursor->depth) {
		struct level *level = &cursor->levels[cursor->depth - 1];

		if (level->next == level->count) {
			level_pop(cursor);
			continue;
		}
		e = element_read(cursor, level, level->next++, &element, problem);
		if (!e && level->is_branch) {
			e = page_push(cursor, element.page, problem);
			continue;
		}
		if (!e)
			e = key_remember(cursor, element.key, problem);
		if (e || cursor->has_buckets != !!(element.flags & BOLT_ELEMENT_IS_BUCKET))
			continue;
		*ret_key = element.key;
		*ret_value = element.value;
		return ERR_OK;
	}
	*ret_key = *ret_value = bytes_of(NULL, 0);
	return e;
}

/* Skips the elements before the key.  In a branch, the key can only be in the last child that does
 * not start above it. */
static enum err level_seek(struct bolt_cursor *cursor, struct level *level, struct bytes key,
			   uint64_t *ret_page, char *problem)
{
	for (; level->next < level->count; level->next++) {
		struct element element;
		enum err e = element_read(cursor, level, level->next, &element, problem);
		int order = e ? 0 : bytes_compare(element.key, key);

		if (e || (level->is_branch ? order > 0 && level->next : order >= 0))
			return e;
		*ret_page = element.page;
	}
	return ERR_OK;
}

enum err bolt_cursor_seek(struct bolt_cursor *cursor, struct bytes key,
			  char problem[STORE_PROBLEM_BYTES])
{
	enum err e = root_push(cursor, problem);

	while (!e && cursor->depth) {
		struct level *level = &cursor->levels[cursor->depth - 1];
		uint64_t page = 0;

		e = level_seek(cursor, level, key, &page, problem);
		if (e || !level->is_branch)
			return e;
		e = page_push(cursor, page, problem);
	}
	return e;
}

/* --- buckets ---------------------------------------------------------------------------------- */

/* Turns a cursor over the top-level tree into a cursor over the bucket that `value` describes. */
static enum err enter(struct bolt_cursor *cursor, struct bytes value, char *problem)
{
	if (value.size < BOLT_BUCKET_BYTES)
		return damaged(cursor, "a bucket header is truncated", problem);
	cursor->has_buckets = false;
	cursor->root = bolt_number(value.data, 8);
	if (!cursor->root) {
		cursor->in_parent_bytes = value.size - BOLT_BUCKET_BYTES;
		cursor->in_parent = malloc(cursor->in_parent_bytes + 1);
		if (!cursor->in_parent)
			return out_of_memory(problem);
		memcpy(cursor->in_parent, value.data + BOLT_BUCKET_BYTES, cursor->in_parent_bytes);
	}
	return root_push(cursor, problem);
}

/* Scans the buckets in order, which also validates each entry. */
static enum err bucket_find(struct bolt_cursor *cursor, struct bytes name, char *problem)
{
	struct bytes key, value;
	enum err e = root_push(cursor, problem);

	while (!e && !(e = bolt_cursor_next(cursor, &key, &value, problem)) && key.data)
		if (bytes_equal(key, name))
			return enter(cursor, value, problem);
	cursor->is_missing = true;
	return e;
}

enum err bolt_cursor_open(struct bolt *bolt, const char *bucket, struct bolt_cursor **ret_cursor,
			  char problem[STORE_PROBLEM_BYTES])
{
	struct bolt_cursor *cursor = calloc(1, sizeof(*cursor));
	enum err e;

	if (!cursor)
		return out_of_memory(problem);
	cursor->bolt = bolt;
	cursor->root = bolt->root;
	cursor->has_buckets = true;
	e = bucket_find(cursor, bytes_of_string(bucket), problem);
	if (e)
		bolt_cursor_close(cursor);
	else
		*ret_cursor = cursor;
	return e;
}

void bolt_cursor_close(struct bolt_cursor *cursor)
{
	if (!cursor)
		return;
	while (cursor->depth)
		level_pop(cursor);
	free(cursor->in_parent);
	free(cursor->last);
	free(cursor);
}

enum err bolt_scan(struct bolt *bolt, const char *bucket, bolt_fn *fn, void *context,
		   char problem[STORE_PROBLEM_BYTES])
{
	struct bolt_cursor *cursor = NULL;
	struct bytes key, value;
	enum err e = bolt_cursor_open(bolt, bucket, &cursor, problem);

	while (!e && !(e = bolt_cursor_next(cursor, &key, &value, problem)) && key.data)
		e = fn(context, key, value, problem);
	bolt_cursor_close(cursor);
	return e;
}
