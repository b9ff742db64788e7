/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/ledger/records.h"

#include "sync/limits.h"
#include "sync/reconcile/digest.h"

#include <assert.h>
#include <stdio.h>

#define DUE "due/"
#define HELD "held/"
#define SIBLINGS "siblings/"
#define NAME_DIGEST_BYTES 16 /* of a key that is cut */

static void add(struct record_name *name, const void *data, size_t size)
{
	assert(name->size + size <= sizeof(name->data));
	memcpy(name->data + name->size, data, size);
	name->size += size;
}

static void add_number(struct record_name *name, uint64_t number, size_t size)
{
	uint8_t bytes[8];

	for (size_t i = 0; i < size; i++)
		bytes[i] = (uint8_t)(number >> 8 * (size - 1 - i));
	add(name, bytes, size);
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

struct record_name record_step(enum group group, int64_t revision)
{
	struct record_name name = of_clock(group, "step/");

	add_number(&name, (uint64_t)revision, 8);
	return name;
}

bool record_step_revision(struct bytes name, int64_t *ret_revision)
{
	uint64_t revision = 0;

	if (name.size != record_step(GROUP_CORE, 0).size)
		return false;
	for (size_t i = name.size - 8; i < name.size; i++)
		revision = revision << 8 | name.data[i];
	if (revision > REV_MAIN_MAX)
		return false;
	*ret_revision = (int64_t)revision;
	return true;
}

struct record_name record_rollback(void)
{
	return record_named("rollback");
}

struct record_name record_doubt(void)
{
	return record_named("doubt");
}

struct record_name record_stamp(void)
{
	return record_named("stamp");
}

struct record_name record_peer(const struct site *site)
{
	struct record_name name = record_named("peer/");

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
	struct record_name name = record_named("journal/");

	add_number(&name, (uint64_t)revision, 8);
	add_number(&name, number, 4);
	return name;
}

bool record_is_journal(struct bytes name)
{
	struct record_name from, end;

	record_range(RECORD_JOURNAL, &from, &end);
	return bytes_compare(name, record_bytes(&from)) >= 0 &&
	       bytes_compare(name, record_bytes(&end)) < 0;
}

static bool name_of_key(struct bytes prefix, struct bytes key, struct arena *arena,
			struct bytes *ret_name)
{
	size_t whole = key.size > NAMED_KEY_BYTES_MAX ? NAMED_KEY_BYTES_MAX : key.size;
	size_t size = prefix.size + whole + (whole < key.size ? NAME_DIGEST_BYTES : 0);
	uint8_t *name = arena_alloc(arena, size);

	if (!name)
		return false;
	memcpy(name, prefix.data, prefix.size);
	if (whole)
		memcpy(name + prefix.size, key.data, whole);
	if (whole < key.size)
		digest_of(&key, 1, NAME_DIGEST_BYTES, name + prefix.size + whole);
	*ret_name = bytes_of(name, size);
	return true;
}

bool record_due(struct bytes key, struct arena *arena, struct bytes *ret_name)
{
	return name_of_key(BYTES_LITERAL(DUE), key, arena, ret_name);
}

bool record_held(struct bytes key, struct arena *arena, struct bytes *ret_name)
{
	return name_of_key(BYTES_LITERAL(HELD), key, arena, ret_name);
}

bool record_siblings(struct bytes key, struct arena *arena, struct bytes *ret_name)
{
	return name_of_key(BYTES_LITERAL(SIBLINGS), key, arena, ret_name);
}

void record_range(enum record_kind kind, struct record_name *ret_from, struct record_name *ret_end)
{
	static const char *const prefixes[] = {
		[RECORD_PEERS] = "peer/",      [RECORD_HELD] = HELD, [RECORD_SIBLINGS] = SIBLINGS,
		[RECORD_JOURNAL] = "journal/", [RECORD_DUE] = DUE,
	};

	*ret_from = *ret_end = record_named(prefixes[kind]);
	ret_end->data[ret_end->size - 1]++; /* '/' + 1 */
}

/* --- what they hold --------------------------------------------------------------------------- */

enum err record_put(struct space_apply *apply, struct record_name name, struct buffer *value,
		    bool fits)
{
	enum err e =
		fits ? space_set_state(apply, record_bytes(&name), buffer_bytes(value))
		     : fault(ERR_NOMEM, "the record %.*s", (int)name.size, (const char *)name.data);

	buffer_fini(value);
	return e;
}

enum err record_get(struct space_reader *reader, struct record_name name, struct arena *arena,
		    struct bytes *ret_value)
{
	bool found;

	*ret_value = bytes_of(NULL, 0);
	return space_state_get(reader, record_bytes(&name), arena, &found, ret_value);
}

enum err record_put_number(struct space_apply *apply, struct record_name name, int64_t number)
{
	return space_set_state(apply, record_bytes(&name), bytes_of(&number, sizeof(number)));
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
		e = fault(ERR_DAMAGED, "the record %.*s has another size", (int)name.size,
			  (const char *)name.data);
	if (!e && value.size)
		memcpy(ret_number, value.data, sizeof(*ret_number));
	arena_fini(&arena);
	return e;
}
