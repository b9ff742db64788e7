/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/records.h"

#include "shim/base/slice.h"
#include "sync/core/limits.h"
#include "sync/core/reconcile/digest.h"

#include <assert.h>
#include <endian.h>
#include <stdio.h>

static const char *const prefixes[] = {
	[RECORD_PEERS] = "peer/",	 [RECORD_HELD] = "held/",
	[RECORD_SIBLINGS] = "siblings/", [RECORD_JOURNAL] = "journal/",
	[RECORD_DUE] = "due/",		 [RECORD_LOCAL] = "local/",
	[RECORD_DELIVER] = "deliver/",	 [RECORD_STAGED] = "staged:",
	[RECORD_NEEDS] = "needs:",	 [RECORD_WITHDRAWN] = "withdrawn:",
	[RECORD_INTACT] = "intact:",	 [RECORD_STOPPED] = "stopped:",
	[RECORD_BASE] = "base:",	 [RECORD_DELETED] = "deleted:",
};

static void add(struct record_name *name, const void *data, size_t size)
{
	assert(name->size + size <= sizeof(name->data));
	memcpy(name->data + name->size, data, size);
	name->size += size;
}

struct record_name record_named(const char *text)
{
	struct record_name name = {.size = 0};

	add(&name, text, strlen(text));
	return name;
}

static struct record_name of_clock(enum group group, const char *what)
{
	char text[RECORD_NAME_BYTES_MAX];

	snprintf(text, sizeof(text), "clock/%d/%s", (int)group, what);
	return record_named(text);
}

struct record_name record_base(enum group group)
{
	return of_clock(group, "base");
}

struct record_name record_barrier(enum group group)
{
	return of_clock(group, "barrier");
}

struct record_name record_cluster(enum group group)
{
	return of_clock(group, "cluster");
}

struct record_name record_step(enum group group, int64_t revision)
{
	struct record_name name = of_clock(group, "step/");

	add(&name, &(uint64_t){htobe64((uint64_t)revision)}, 8);
	return name;
}

bool record_step_revision(struct bytes name, int64_t *ret_revision)
{
	uint64_t revision;

	if (name.size != record_step(GROUP_CORE, 0).size)
		return false;
	memcpy(&revision, name.data + name.size - 8, 8);
	revision = be64toh(revision);
	if (revision > REV_MAIN_MAX)
		return false;
	*ret_revision = (int64_t)revision;
	return true;
}

struct record_name record_peer(const struct site *site)
{
	struct record_name name = record_named(prefixes[RECORD_PEERS]);

	add(&name, site->bytes, SITE_BYTES);
	return name;
}

struct record_name record_proofs(const struct site *site)
{
	struct record_name name = record_named("proofs:");

	add(&name, site->bytes, SITE_BYTES);
	return name;
}

struct record_name record_growth(const struct site *site)
{
	struct record_name name = record_named("growth:");

	add(&name, site->bytes, SITE_BYTES);
	return name;
}

struct record_name record_linked(const struct site *site)
{
	struct record_name name = record_named("linked/");

	add(&name, site->bytes, SITE_BYTES);
	return name;
}

struct record_name record_journal(int64_t revision, uint32_t number)
{
	struct record_name name = record_named(prefixes[RECORD_JOURNAL]);

	add(&name, &(uint64_t){htobe64((uint64_t)revision)}, 8);
	add(&name, &(uint32_t){htobe32(number)}, 4);
	return name;
}

bool record_is_saved_value(struct bytes name)
{
	return slice_skip(&name, prefixes[RECORD_JOURNAL]) ||
	       slice_skip(&name, prefixes[RECORD_DELETED]);
}

struct record_name record_deleted(int64_t revision, struct bytes key)
{
	struct record_name name = record_of_key(RECORD_DELETED, key);

	add(&name, &(uint64_t){htobe64((uint64_t)revision)}, 8);
	return name;
}

struct record_name record_of_key(enum record_kind kind, struct bytes key)
{
	struct record_name name = record_named(prefixes[kind]);

	name.is_cut = key.size > NAMED_KEY_BYTES_MAX;
	name.key = bytes_of(key.data, name.is_cut ? NAMED_KEY_BYTES_MAX : key.size);
	if (name.is_cut)
		digest_of(&key, 1, sizeof(name.digest), name.digest);
	return name;
}

struct record_name record_staged(const struct site *peer, enum group group, struct bytes key)
{
	struct record_name name = record_of_key(RECORD_STAGED, key);

	add(&name, peer->bytes, SITE_BYTES);
	add(&name, &(uint8_t){(uint8_t)('0' + group)}, 1);
	return name;
}

struct record_name record_reveal(void)
{
	return record_named("peer/reveal");
}

bool record_is_of_resync(struct bytes name)
{
	struct record_name reveal = record_reveal();

	return bytes_equal(name, record_bytes(&reveal)) ||
	       slice_skip(&name, prefixes[RECORD_STAGED]);
}

void record_range(enum record_kind kind, struct record_name *ret_from, struct record_name *ret_end)
{
	*ret_from = *ret_end = record_named(prefixes[kind]);
	ret_end->data[ret_end->size - 1]++; /* the separator + 1 */
}

/* --- what they hold --------------------------------------------------------------------------- */

enum err records_scan(struct space_reader *reader, enum record_kind kind, state_visit_fn *fn,
		      void *context)
{
	struct record_name from, end;

	record_range(kind, &from, &end);
	return space_state_scan(reader, from, end, fn, context);
}

enum err record_put(struct space_apply *apply, struct record_name name, struct buffer *value,
		    bool fits)
{
	enum err e =
		fits ? space_set_state(apply, name, buffer_bytes(value))
		     : fault(ERR_NOMEM, "the record %.*s", (int)name.size, (const char *)name.data);

	buffer_fini(value);
	return e;
}

enum err record_get(struct space_reader *reader, struct record_name name, struct arena *arena,
		    struct bytes *ret_value)
{
	bool found;

	*ret_value = bytes_of(NULL, 0);
	return space_state_get(reader, name, arena, &found, ret_value);
}

enum err record_put_number(struct space_apply *apply, struct record_name name, int64_t number)
{
	return space_set_state(apply, name, bytes_of(&number, sizeof(number)));
}

enum err record_get_number(struct space_reader *reader, struct record_name name,
			   int64_t *ret_number)
{
	struct bytes value;
	struct arena arena;
	enum err e;

	arena_init(&arena, KIB);
	e = record_get(reader, name, &arena, &value);
	if (!e && value.size && value.size != sizeof(*ret_number))
		e = fault(ERR_DAMAGED, "the record %.*s has the wrong size", (int)name.size,
			  (const char *)name.data);
	if (!e && value.size)
		memcpy(ret_number, value.data, sizeof(*ret_number));
	arena_fini(&arena);
	return e;
}
