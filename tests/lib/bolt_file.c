/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/bolt_file.h"

#include "api/proto/kv.pb-c.h"

#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>

#define HEAD 16
#define ELEMENT 16
#define META 64
#define ROOT_PAGE 2
#define FIRST_LEAF 4 /* 3 is the branch above them */

static void must(bool holds, const char *what)
{
	if (holds)
		return;
	fprintf(stderr, "bolt_file: %s\n", what);
	abort();
}

static void put(uint8_t *to, uint64_t number, size_t bytes)
{
	for (size_t i = 0; i < bytes; i++)
		to[i] = (uint8_t)(number >> (8 * i));
}

static void put_big(uint8_t *to, uint64_t number)
{
	for (size_t i = 0; i < 8; i++)
		to[i] = (uint8_t)(number >> (8 * (7 - i)));
}

static uint8_t *page_at(struct bolt_file *file, size_t page, unsigned kind, size_t count)
{
	uint8_t *at = file->data + page * BOLT_FILE_PAGE;

	must(page < BOLT_FILE_PAGES_MAX, "too many pages");
	put(at, page, 8);
	put(at + 8, kind, 2);
	put(at + 10, count, 2);
	return at;
}

/* An element of a leaf, whose key and value lie at `place` of its page. */
static void element(uint8_t *page, size_t index, unsigned flags, size_t place, struct bytes key,
		    struct bytes value)
{
	size_t at = HEAD + index * ELEMENT;

	put(page + at, flags, 4);
	put(page + at + 4, place - at, 4);
	put(page + at + 8, key.size, 4);
	put(page + at + 12, value.size, 4);
	memcpy(page + place, key.data, key.size);
	memcpy(page + place + key.size, value.data, value.size);
}

void bolt_file_init(struct bolt_file *file)
{
	*file = (struct bolt_file){.data = calloc(BOLT_FILE_PAGES_MAX, BOLT_FILE_PAGE)};
	must(file->data != NULL, "out of memory");
}

void bolt_file_fini(struct bolt_file *file)
{
	free(file->data);
	file->data = NULL;
}

/* --- the bucket "key" ------------------------------------------------------------------------- */

/* Elements are gathered with places from the page's end downwards. */
static void leaf_end(struct bolt_file *file)
{
	uint8_t *page;

	if (!file->leaf_count)
		return;
	page = page_at(file, FIRST_LEAF + file->leaves, 2, file->leaf_count);
	memcpy(page + HEAD, file->leaf + HEAD, BOLT_FILE_PAGE - HEAD);
	file->leaves++;
	file->leaf_count = 0;
	file->leaf_used = 0;
}

static void leaf_add(struct bolt_file *file, struct bytes key, struct bytes value)
{
	size_t bytes = key.size + value.size;

	must(HEAD + ELEMENT + bytes <= BOLT_FILE_PAGE, "a value is too big");
	if (HEAD + (file->leaf_count + 1) * ELEMENT + file->leaf_used + bytes > BOLT_FILE_PAGE)
		leaf_end(file);
	if (!file->leaf_count) {
		memset(file->leaf, 0, sizeof(file->leaf));
		memcpy(file->first_keys[file->leaves], key.data, 17);
	}
	file->leaf_used += bytes;
	element(file->leaf, file->leaf_count++, 0, BOLT_FILE_PAGE - file->leaf_used, key, value);
}

void bolt_file_change(struct bolt_file *file, const struct kv *kv, int64_t sub, bool is_deleted)
{
	Mvccpb__KeyValue message = MVCCPB__KEY_VALUE__INIT;
	uint8_t key[18], value[BOLT_FILE_PAGE];
	size_t size;

	message.key = (ProtobufCBinaryData){kv->key.size, (uint8_t *)(uintptr_t)kv->key.data};
	if (!is_deleted) {
		message.value =
			(ProtobufCBinaryData){kv->value.size, (uint8_t *)(uintptr_t)kv->value.data};
		message.create_revision = kv->create_revision;
		message.mod_revision = kv->mod_revision;
		message.version = kv->version;
		message.lease = kv->lease;
	}
	must(mvccpb__key_value__get_packed_size(&message) <= sizeof(value), "a value is too big");
	size = kv->key.size ? mvccpb__key_value__pack(&message, value) : 0;
	put_big(key, (uint64_t)kv->mod_revision);
	key[8] = '_';
	put_big(key + 9, (uint64_t)sub);
	key[17] = 't';
	leaf_add(file, bytes_of(key, is_deleted ? 18 : 17), bytes_of(value, size));
}

/* --- the rest --------------------------------------------------------------------------------- */

#define LEASE_BYTES 44 /* its element, 8 of key and 20 of value */

void bolt_file_lease(struct bolt_file *file, int64_t id, int64_t ttl_seconds)
{
	uint8_t *at = file->leases + file->lease_count++ * LEASE_BYTES;

	must(file->lease_count < BOLT_FILE_PAGE / 2 / LEASE_BYTES, "too many leases");
	put(at, (uint64_t)id, 8);
	put(at + 8, (uint64_t)ttl_seconds, 8);
}

static size_t varint(uint8_t *to, uint64_t number)
{
	size_t size = 0;

	for (; number >= 0x80; number >>= 7)
		to[size++] = (uint8_t)(number | 0x80);
	to[size++] = (uint8_t)number;
	return size;
}

/* A bucket in its parent's page: 16 bytes of which 8 are a root of 0, then a leaf. */
static size_t leases_make(const struct bolt_file *file, uint8_t *to)
{
	uint8_t *page = to + 16;
	size_t place = HEAD + file->lease_count * ELEMENT;

	put(page + 8, 2, 2);
	put(page + 10, file->lease_count, 2);
	for (size_t i = 0; i < file->lease_count; i++) {
		const uint8_t *lease = file->leases + i * LEASE_BYTES;
		uint64_t id = 0, ttl = 0;
		uint8_t key[8], value[32];
		size_t size = 0;

		memcpy(&id, lease, 8);
		memcpy(&ttl, lease + 8, 8);
		put_big(key, id);
		value[size++] = 1 << 3;
		size += varint(value + size, id);
		value[size++] = 2 << 3;
		size += varint(value + size, ttl);
		element(page, i, 0, place, bytes_of(key, 8), bytes_of(value, size));
		place += 8 + size;
	}
	return 16 + place;
}

/* By their ids in hex; a value is JSON. */
static size_t members_make(const struct bolt_file *file, uint8_t *to)
{
	uint8_t *page = to + 16;
	size_t place = HEAD + file->members * ELEMENT;
	char key[17];

	put(page + 8, 2, 2);
	put(page + 10, file->members, 2);
	for (size_t i = 0; i < file->members; i++, place += 18) {
		snprintf(key, sizeof(key), "%016zx", i + 1);
		element(page, i, 0, place, bytes_of_string(key), BYTES_LITERAL("{}"));
	}
	return 16 + place;
}

/* Big endian, and 9 bytes more, which nobody reads. */
static size_t meta_bucket_make(const struct bolt_file *file, uint8_t *to)
{
	uint8_t *page = to + 16;
	uint8_t revision[17] = {0};

	put(page + 8, 2, 2);
	put(page + 10, 1, 2);
	put_big(revision, (uint64_t)file->compacted);
	element(page, 0, 0, HEAD + ELEMENT, BYTES_LITERAL("scheduledCompactRev"),
		bytes_of(revision, sizeof(revision)));
	return 16 + HEAD + ELEMENT + 19 + sizeof(revision);
}

static size_t auth_make(const struct bolt_file *file, uint8_t *to)
{
	uint8_t *page = to + 16;

	put(page + 8, 2, 2);
	put(page + 10, 1, 2);
	element(page, 0, 0, HEAD + ELEMENT, BYTES_LITERAL("authEnabled"),
		file->has_users ? BYTES_LITERAL("\1") : BYTES_LITERAL("\0"));
	return 16 + HEAD + ELEMENT + 12;
}

static void branch_make(struct bolt_file *file)
{
	uint8_t *page = page_at(file, 3, 1, file->leaves);
	size_t place = HEAD + file->leaves * ELEMENT;

	must(place + file->leaves * 17 <= BOLT_FILE_PAGE, "too many leaves");
	for (size_t i = 0; i < file->leaves; i++, place += 17) {
		uint8_t *at = page + HEAD + i * ELEMENT;

		put(at, place - HEAD - i * ELEMENT, 4);
		put(at + 4, 17, 4);
		put(at + 8, FIRST_LEAF + i, 8);
		memcpy(page + place, file->first_keys[i], 17);
	}
}

static void meta_make(struct bolt_file *file, size_t page, uint64_t txid)
{
	uint8_t *meta = page_at(file, page, 4, 0) + HEAD;

	put(meta, 0xed0cdaedu, 4);
	put(meta + 4, 2, 4);
	put(meta + 8, BOLT_FILE_PAGE, 4);
	put(meta + 16, ROOT_PAGE, 8);
	put(meta + 32, UINT64_MAX, 8); /* no free list is kept */
	put(meta + 40, file->size / BOLT_FILE_PAGE, 8);
	put(meta + 48, txid, 8);
}

void bolt_file_end(struct bolt_file *file)
{
	static const struct {
		const char *name;
		size_t (*make)(const struct bolt_file *file, uint8_t *to); /* NULL: of changes */
	} buckets[] = {{"auth", auth_make},
		       {"key", NULL},
		       {"lease", leases_make},
		       {"members", members_make},
		       {"meta", meta_bucket_make}};
	const size_t count = sizeof(buckets) / sizeof(*buckets);
	uint8_t *root = page_at(file, ROOT_PAGE, 2, count);
	size_t place = HEAD + count * ELEMENT;

	leaf_end(file);
	branch_make(file);
	for (size_t i = 0; i < count; i++) {
		uint8_t contents[BOLT_FILE_PAGE] = {3}; /* the page of branches */
		size_t bytes = 16;

		if (buckets[i].make) {
			contents[0] = 0;
			bytes = buckets[i].make(file, contents);
		}
		must(place + strlen(buckets[i].name) + bytes <= BOLT_FILE_PAGE, "the root is full");
		element(root, i, 1, place, bytes_of_string(buckets[i].name),
			bytes_of(contents, bytes));
		place += strlen(buckets[i].name) + bytes;
	}
	file->size = (FIRST_LEAF + file->leaves) * BOLT_FILE_PAGE;
	meta_make(file, 0, 4);
	meta_make(file, 1, 5);
	bolt_file_mend(file->data, file->size);
}

void bolt_file_mend(uint8_t *data, size_t size)
{
	for (size_t page = 0; page < 2 && (page + 1) * BOLT_FILE_PAGE <= size; page++) {
		uint8_t *meta = data + page * BOLT_FILE_PAGE + HEAD;
		uint64_t sum = UINT64_C(0xcbf29ce484222325);

		for (size_t i = 0; i < META - 8; i++)
			sum = (sum ^ meta[i]) * UINT64_C(0x100000001b3);
		put(meta + META - 8, sum, 8);
	}
}

void bolt_file_write(const char *path, struct bytes contents, bool with_sum)
{
	FILE *out = fopen(path, "wb");
	uint8_t sum[SHA256_DIGEST_LENGTH];

	must(out, path);
	if (contents.size)
		must(fwrite(contents.data, 1, contents.size, out) == contents.size, path);
	SHA256(contents.data, contents.size, sum);
	if (with_sum)
		must(fwrite(sum, 1, sizeof(sum), out) == sizeof(sum), path);
	must(!fclose(out), path);
}
