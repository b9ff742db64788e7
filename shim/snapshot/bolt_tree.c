/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/bolt_tree.h"

#include "shim/base/crc32c.h"
#include "shim/snapshot/bolt_format.h"

#include <assert.h>
#include <stdlib.h>

static_assert(BOLT_HEAD_BYTES + BOLT_BRANCH_KEYS_MAX * (BOLT_ELEMENT_BYTES + BOLT_TREE_KEY_BYTES) <=
		      BOLT_PAGE_BYTES,
	      "a branch is one page");

/* bbolt fails an assertion when it deletes below a branch that has only one child. */
#define BRANCH_KEYS_MIN 2

void bolt_tree_init(struct bolt_tree *tree, struct bolt_pages *pages)
{
	memset(tree, 0, sizeof(*tree));
	tree->pages = pages;
	tree->data = BUFFER_INIT(SIZE_MAX / 2);
	arena_init(&tree->longer_keys, SIZE_MAX);
}

void bolt_tree_fini(struct bolt_tree *tree)
{
	buffer_fini(&tree->data);
	arena_fini(&tree->longer_keys);
}

static struct bytes bytes_of_key(const struct bolt_tree_key *key)
{
	return key->longer.size ? key->longer : bytes_of(key->data, key->size);
}

/* --- pages ------------------------------------------------------------------------------------ */

/* Allocates the numbers of a page and its overflow pages, and returns memory for them with the
 * header filled in.  Returns NULL if pages are only counted, or if there is not enough memory. */
static uint8_t *page_begin(struct bolt_pages *pages, unsigned kind, size_t elements, size_t bytes)
{
	uint64_t count = (bytes + BOLT_PAGE_BYTES - 1) / BOLT_PAGE_BYTES;
	uint64_t number = pages->next;
	uint8_t *page;

	if (pages->out && !buffer_reserve(pages->out, count * BOLT_PAGE_BYTES))
		return NULL;
	pages->next += count;
	if (!pages->out)
		return NULL;
	page = buffer_end(pages->out);
	pages->out->size += count * BOLT_PAGE_BYTES;
	memset(page + bytes, 0, count * BOLT_PAGE_BYTES - bytes);
	bolt_put(page, number, 8);
	bolt_put(page + 8, kind, 2);
	bolt_put(page + 10, elements, 2);
	bolt_put(page + 12, count - 1, 4);
	return page;
}

static enum err leaf_write(struct bolt_tree *tree)
{
	struct bytes data = buffer_bytes(&tree->data);
	size_t elements_bytes = tree->leaf_keys * BOLT_ELEMENT_BYTES;
	uint8_t *page = page_begin(tree->pages, BOLT_IS_LEAF, tree->leaf_keys, tree->leaf_bytes);
	uint8_t *element = page ? page + BOLT_HEAD_BYTES : NULL;
	size_t place = elements_bytes; /* the key's offset from its element */

	if (!page)
		return tree->pages->out ? fault(ERR_NOMEM, "a page for a snapshot") : ERR_OK;
	for (size_t i = 0; i < tree->leaf_keys; i++) {
		size_t key_bytes = tree->elements[i].key_bytes;
		size_t value_bytes = tree->elements[i].value_bytes;

		element = bolt_put(element, tree->has_buckets ? BOLT_ELEMENT_IS_BUCKET : 0, 4);
		element = bolt_put(element, place, 4);
		element = bolt_put(element, key_bytes, 4);
		element = bolt_put(element, value_bytes, 4);
		place += key_bytes + value_bytes - BOLT_ELEMENT_BYTES;
	}
	if (data.size)
		memcpy(element, data.data, data.size);
	return ERR_OK;
}

static enum err branch_write(struct bolt_tree *tree, const struct bolt_branch *branch, size_t count)
{
	size_t place = count * BOLT_ELEMENT_BYTES, bytes = BOLT_HEAD_BYTES + place;
	uint8_t *page, *element, *data;

	for (size_t i = 0; i < count; i++)
		bytes += bytes_of_key(&branch->keys[i]).size;
	page = page_begin(tree->pages, BOLT_IS_BRANCH, count, bytes);
	if (!page)
		return tree->pages->out ? fault(ERR_NOMEM, "a page for a snapshot") : ERR_OK;
	element = page + BOLT_HEAD_BYTES;
	data = element + place;
	for (size_t i = 0; i < count; i++) {
		struct bytes key = bytes_of_key(&branch->keys[i]);

		element = bolt_put(element, (uint64_t)(data - element), 4);
		element = bolt_put(element, key.size, 4);
		element = bolt_put(element, branch->pages[i], 8);
		if (key.size)
			memcpy(data, key.data, key.size);
		data += key.size;
	}
	return ERR_OK;
}

/* --- the tree --------------------------------------------------------------------------------- */

/* Adds a written page to the branch above it.  If that branch is full, all but its last child are
 * written as a page, so that the next branch has at least two children. */
static enum err name(struct bolt_tree *tree, size_t level, uint64_t page,
		     const struct bolt_tree_key *key)
{
	struct bolt_branch *branch = &tree->levels[level];
	size_t full = BOLT_BRANCH_KEYS_MAX - (BRANCH_KEYS_MIN - 1);
	enum err e;

	assert(level < BOLT_LEVELS_MAX);
	if (branch->count == BOLT_BRANCH_KEYS_MAX) {
		uint64_t number = tree->pages->next;

		e = branch_write(tree, branch, full);
		if (!e)
			e = name(tree, level + 1, number, &branch->keys[0]);
		if (e)
			return e;
		branch->keys[0] = branch->keys[full];
		branch->pages[0] = branch->pages[full];
		branch->count = 1;
	}
	branch->keys[branch->count] = *key;
	branch->pages[branch->count++] = page;
	return ERR_OK;
}

static enum err leaf_end(struct bolt_tree *tree)
{
	uint64_t number = tree->pages->next;
	enum err e;

	if (!tree->leaf_keys)
		tree->leaf_bytes = BOLT_HEAD_BYTES;
	e = leaf_write(tree);
	if (!e)
		e = name(tree, 0, number, &tree->first);
	tree->leaf_keys = tree->leaf_bytes = 0;
	tree->data.size = 0;
	if (tree->data.capacity > 4 * BOLT_LEAF_BYTES)
		buffer_fini(&tree->data); /* it grew for one large value */
	return e;
}

static enum err data_append(struct bolt_tree *tree, struct bytes key, const struct bytes *pieces,
			    size_t piece_count)
{
	bool ok = buffer_append(&tree->data, key);

	tree->sum = crc32c(tree->sum, key);
	for (size_t i = 0; ok && i < piece_count; i++) {
		ok = buffer_append(&tree->data, pieces[i]);
		tree->sum = crc32c(tree->sum, pieces[i]);
	}
	return ok ? ERR_OK : fault(ERR_NOMEM, "a page for a snapshot");
}

static enum err set_first_key(struct bolt_tree *tree, struct bytes key)
{
	tree->first = (struct bolt_tree_key){.size = 0};
	if (key.size > BOLT_TREE_KEY_BYTES)
		return arena_copy(&tree->longer_keys, key, &tree->first.longer)
			       ? ERR_OK
			       : fault(ERR_NOMEM, "a page for a snapshot");
	tree->first.size = (uint8_t)key.size;
	memcpy(tree->first.data, key.data, key.size);
	return ERR_OK;
}

enum err bolt_tree_add(struct bolt_tree *tree, struct bytes key, const struct bytes *pieces,
		       size_t piece_count)
{
	size_t value_bytes = 0, bytes;
	enum err e = ERR_OK;

	assert(key.size);
	for (size_t i = 0; i < piece_count; i++)
		value_bytes += pieces[i].size;
	bytes = BOLT_ELEMENT_BYTES + key.size + value_bytes;
	if (tree->leaf_keys == BOLT_LEAF_KEYS_MAX ||
	    (tree->leaf_keys && tree->leaf_bytes + bytes > BOLT_LEAF_BYTES))
		e = leaf_end(tree);
	if (!e && tree->pages->out)
		e = data_append(tree, key, pieces, piece_count);
	if (!e && !tree->leaf_keys) {
		tree->leaf_bytes = BOLT_HEAD_BYTES;
		e = set_first_key(tree, key);
	}
	if (e)
		return e;
	tree->elements[tree->leaf_keys].key_bytes = (uint32_t)key.size;
	tree->elements[tree->leaf_keys++].value_bytes = (uint32_t)value_bytes;
	tree->leaf_bytes += bytes;
	return ERR_OK;
}

enum err bolt_tree_end(struct bolt_tree *tree, uint64_t *ret_root)
{
	enum err e = ERR_OK;

	if (tree->leaf_keys || !tree->levels[0].count)
		e = leaf_end(tree);
	for (size_t level = 0; !e; level++) {
		struct bolt_branch *branch = &tree->levels[level];
		uint64_t number = tree->pages->next;

		if (branch->count == 1) {
			*ret_root = branch->pages[0]; /* this page has no parent */
			return ERR_OK;
		}
		e = branch_write(tree, branch, branch->count);
		if (!e)
			e = name(tree, level + 1, number, &branch->keys[0]);
	}
	return e;
}

enum err bolt_tree_add_bucket(struct bolt_tree *tree, const char *name, uint64_t root)
{
	uint8_t bucket[BOLT_BUCKET_BYTES];
	struct bytes value = bytes_of(bucket, sizeof(bucket));

	tree->has_buckets = true;
	bolt_put(bolt_put(bucket, root, 8), 0, 8);
	return bolt_tree_add(tree, bytes_of_string(name), &value, 1);
}

/* --- the meta pages and the free list --------------------------------------------------------- */

static void meta_put(uint8_t *page, uint64_t number, uint64_t root, uint64_t end)
{
	uint8_t *meta = page + BOLT_HEAD_BYTES, *to = meta;

	bolt_put(page, number, 8);
	bolt_put(page + 8, BOLT_IS_META, 2);
	to = bolt_put(to, BOLT_MAGIC, 4);
	to = bolt_put(to, BOLT_VERSION, 4);
	to = bolt_put(to, BOLT_PAGE_BYTES, 4);
	to = bolt_put(to, 0, 4);
	to = bolt_put(to, root, 8);
	to = bolt_put(to, 0, 8);
	to = bolt_put(to, BOLT_BEGINNING_PAGES - 1, 8); /* the list of free pages */
	to = bolt_put(to, end, 8);
	to = bolt_put(to, number, 8); /* the transaction ID, which makes page 1 the newer one */
	bolt_put(to, bolt_sum(meta), 8);
}

void bolt_beginning(uint8_t to[BOLT_BEGINNING_BYTES], uint64_t root, uint64_t end)
{
	uint8_t *free_list = to + (size_t)(BOLT_BEGINNING_PAGES - 1) * BOLT_PAGE_BYTES;

	memset(to, 0, BOLT_BEGINNING_BYTES);
	meta_put(to, 0, root, end);
	meta_put(to + BOLT_PAGE_BYTES, 1, root, end);
	bolt_put(free_list, BOLT_BEGINNING_PAGES - 1, 8);
	bolt_put(free_list + 8, BOLT_IS_FREE_LIST, 2);
}
