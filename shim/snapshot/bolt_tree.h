/* SPDX-License-Identifier: Apache-2.0 */
/* bolt_tree.h - writes a bbolt file sequentially, without seeking.
 *
 * The file has two meta pages, an empty free list, the leaves with each branch after its children,
 * and finally the root.
 *
 * The keys of a bucket must be added in order.  A page is written as soon as the next key does not
 * fit, so several buckets can be filled at the same time, with one page of each level in memory.
 * The meta pages contain the root's page number, which is known last.  A caller that cannot seek
 * therefore fills all buckets twice, the first time only to count pages.
 *
 * Ownership: arguments are copied.  bolt_tree_fini() accepts zeroed memory.
 * Threads: one.  Errors: NOMEM. */
#ifndef SHIM_SNAPSHOT_BOLT_TREE_H
#define SHIM_SNAPSHOT_BOLT_TREE_H

#include "shim/base/arena.h"
#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "shim/base/limits.h"

#define BOLT_PAGE_BYTES 4096
/* A leaf may span several pages.  If each value of a few KiB were rounded up to whole pages, a
 * third of the file would be padding. */
#define BOLT_LEAF_BYTES (32 * KIB)
#define BOLT_LEAF_KEYS_MAX 512
#define BOLT_BRANCH_KEYS_MAX 100
#define BOLT_TREE_KEY_BYTES 24 /* a full branch of such keys fits in one page */
#define BOLT_LEVELS_MAX 6      /* levels of branches, enough for 10^12 leaves */
#define BOLT_BEGINNING_PAGES 3
#define BOLT_BEGINNING_BYTES (BOLT_BEGINNING_PAGES * BOLT_PAGE_BYTES)

struct bolt_pages {
	uint64_t next;	    /* the number that the next page gets */
	struct buffer *out; /* receives the pages; NULL: pages are only counted */
};

struct bolt_tree_key {
	/* A key that does not fit in `data`, in the tree's arena; else empty. */
	struct bytes longer;
	uint8_t size;
	uint8_t data[BOLT_TREE_KEY_BYTES];
};

struct bolt_branch {
	size_t count;
	uint64_t pages[BOLT_BRANCH_KEYS_MAX];
	struct bolt_tree_key keys[BOLT_BRANCH_KEYS_MAX]; /* the first key of each child */
};

struct bolt_tree {
	struct bolt_pages *pages;
	uint32_t sum;	    /* CRC-32C over all keys and values that were written */
	bool has_buckets;   /* the values come from bolt_tree_add_bucket() */
	struct buffer data; /* the keys and values of the current leaf */
	size_t leaf_bytes;
	size_t leaf_keys;
	struct bolt_tree_key first;
	struct arena longer_keys;
	struct {
		uint32_t key_bytes;
		uint32_t value_bytes;
	} elements[BOLT_LEAF_KEYS_MAX];
	struct bolt_branch levels[BOLT_LEVELS_MAX];
};

void bolt_tree_init(struct bolt_tree *tree, struct bolt_pages *pages);
void bolt_tree_fini(struct bolt_tree *tree);

/* The value is the concatenation of the pieces.  If pages are only counted, their data may be
 * NULL. */
enum err bolt_tree_add(struct bolt_tree *tree, struct bytes key, const struct bytes *pieces,
		       size_t piece_count);
/* Writes the remaining pages, and returns the root's page number. */
enum err bolt_tree_end(struct bolt_tree *tree, uint64_t *ret_root);

/* Adds a bucket to the top-level tree, to which the meta pages point. */
enum err bolt_tree_add_bucket(struct bolt_tree *tree, const char *name, uint64_t root);

/* Encodes the meta pages and the free list.  end: the number of pages in the file. */
void bolt_beginning(uint8_t to[BOLT_BEGINNING_BYTES], uint64_t root, uint64_t end);

#endif
