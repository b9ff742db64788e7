/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/identity.h"

#include "sync/core/ledger/records.h"

#include "shim/base/crc32c.h"
#include "sync/core/wire.h"

#include <assert.h>

#define CHANCE_MASK ((UINT32_C(1) << INCARNATION_CHANCE_BITS) - 1)
#define COUNT_MAX (UINT32_MAX >> INCARNATION_CHANCE_BITS)

struct actor identity_self(const struct identity *identity)
{
	assert(identity->count);
	return (struct actor){identity->site, identity->incarnations[identity->count - 1].number};
}

bool identity_has_site(const struct identity *identity, const struct site *site)
{
	for (size_t i = 0; i < identity->count; i++)
		if (!memcmp(&identity->incarnations[i].site, site, SITE_BYTES))
			return true;
	return false;
}

int64_t identity_begin(const struct identity *identity)
{
	assert(identity->count);
	return identity->incarnations[identity->count - 1].begin;
}

struct actor identity_actor_at(const struct identity *identity, int64_t revision)
{
	const struct incarnation *found = &identity->incarnations[0];

	for (size_t i = 1; i < identity->count; i++)
		if (identity->incarnations[i].begin < revision)
			found = &identity->incarnations[i];
	return (struct actor){found->site, found->number};
}

size_t identity_since(const struct identity *identity, const struct actor *first,
		      struct actor ret_old[INCARNATIONS_KEPT_MAX])
{
	size_t count = 0;

	for (size_t i = 0; i + 1 < identity->count; i++) {
		const struct incarnation *of = &identity->incarnations[i];
		const struct actor actor = {of->site, of->number};

		if (count || !actor_compare(&actor, first))
			ret_old[count++] = actor;
	}
	return count;
}

static void add(struct identity *identity, int64_t begin, uint32_t count, uint64_t random)
{
	if (identity->count == INCARNATIONS_KEPT_MAX) {
		memmove(identity->incarnations, identity->incarnations + 1,
			(INCARNATIONS_KEPT_MAX - 1) * sizeof(*identity->incarnations));
		identity->count--;
	}
	identity->incarnations[identity->count++] = (struct incarnation){
		.site = identity->site,
		.number = count << INCARNATION_CHANCE_BITS | ((uint32_t)random & CHANCE_MASK),
		.begin = begin,
	};
}

void identity_begin_next(struct identity *identity, int64_t begin, uint32_t heard, uint64_t random)
{
	uint32_t newest = identity->count ? identity->incarnations[identity->count - 1].number : 0;
	uint32_t count = ((newest > heard ? newest : heard) >> INCARNATION_CHANCE_BITS) + 1;

	if (count > COUNT_MAX) { /* a site of its own from now on */
		memcpy(identity->site.bytes, &random, sizeof(random));
		count = 1;
	}
	add(identity, begin, count, random);
}

void identity_begin_site(struct identity *identity, const struct site *site, int64_t begin,
			 uint64_t random)
{
	identity->site = *site;
	add(identity, begin, 1, random);
}

void identity_set_begin(struct identity *identity, int64_t begin)
{
	assert(identity->count);
	identity->incarnations[identity->count - 1].begin = begin;
}

bool identity_encode(const struct identity *identity, struct buffer *buffer)
{
	bool fits = buffer_append(buffer, bytes_of(identity->site.bytes, SITE_BYTES)) &&
		    wire_put_number(buffer, identity->count);

	for (size_t i = 0; fits && i < identity->count; i++) {
		const struct incarnation *of = &identity->incarnations[i];

		fits = dot_put(buffer, &(struct dot){{of->site, of->number}, of->begin});
	}
	return fits;
}

bool identity_decode(struct bytes bytes, struct identity *ret_identity)
{
	struct wire wire = wire_of(bytes);
	struct identity identity = {.count = 0};
	uint64_t count;
	struct bytes site;

	if (!wire_take_fixed(&wire, SITE_BYTES, &site) ||
	    !wire_take_number(&wire, INCARNATIONS_KEPT_MAX, &count) || !count)
		return false;
	memcpy(identity.site.bytes, site.data, SITE_BYTES);
	while (identity.count < count) {
		struct actor actor;
		int64_t begin;

		if (!actor_take(&wire, &actor) || !revision_take(&wire, &begin))
			return false;
		identity.incarnations[identity.count++] =
			(struct incarnation){actor.site, actor.incarnation, begin};
	}
	*ret_identity = identity;
	return !wire_left(&wire);
}

/* --- the watermark --------------------------------------------------------------------------- */

bool watermark_encode(const struct watermark *watermark, struct buffer *buffer)
{
	uint32_t crc;

	if (!actor_put(buffer, &watermark->self) ||
	    !wire_put_number(buffer, (uint64_t)watermark->from) ||
	    !wire_put_number(buffer, (uint64_t)watermark->end) ||
	    !wire_put_bytes(buffer, bytes_of(watermark->disk, watermark->disk_bytes)))
		return false;
	crc = crc32c(0, buffer_bytes(buffer));
	return buffer_append(buffer, bytes_of(&crc, sizeof(crc)));
}

bool watermark_decode(struct bytes bytes, struct watermark *ret_watermark)
{
	struct watermark watermark = {.from = 0};
	struct wire wire;
	struct bytes disk;
	uint64_t end;
	uint32_t crc;

	if (bytes.size < sizeof(crc))
		return false;
	bytes.size -= sizeof(crc);
	memcpy(&crc, bytes.data + bytes.size, sizeof(crc));
	if (crc != crc32c(0, bytes))
		return false;
	wire = wire_of(bytes);
	if (!actor_take(&wire, &watermark.self) || !revision_take(&wire, &watermark.from) ||
	    !wire_take_number(&wire, REV_MAIN_MAX + 1, &end) ||
	    !wire_take_bytes(&wire, DISK_BYTES_MAX, &disk) || wire_left(&wire))
		return false;
	watermark.end = (int64_t)end;
	watermark.disk_bytes = disk.size;
	if (disk.size)
		memcpy(watermark.disk, disk.data, disk.size);
	*ret_watermark = watermark;
	return true;
}

/* --- records of the store --------------------------------------------------------------------- */

enum err identity_put(struct space_apply *apply, const struct identity *identity,
		      const struct healing *heal)
{
	struct record_name healing = record_named("healing");
	struct buffer buffer = BUFFER_INIT(64 * KIB);
	bool fits = identity_encode(identity, &buffer);
	enum err e = record_put(apply, record_named("identity"), &buffer, fits);

	if (e)
		return e;
	if (!heal)
		return space_delete_state(apply, healing);
	fits = actor_put(&buffer, &heal->old) && wire_put_number(&buffer, (uint64_t)heal->common) &&
	       wire_put_number(&buffer, (uint64_t)heal->end);
	return record_put(apply, healing, &buffer, fits);
}

static bool decode_healing(struct bytes value, struct healing *ret_heal)
{
	struct wire wire = wire_of(value);

	return actor_take(&wire, &ret_heal->old) && revision_take(&wire, &ret_heal->common) &&
	       revision_take(&wire, &ret_heal->end) && !wire_left(&wire);
}

enum err identity_get(struct space_reader *reader, struct identity *ret_identity, bool *ret_found,
		      struct healing *ret_healing)
{
	struct arena arena;
	struct bytes value;
	enum err e;

	arena_init(&arena, 64 * KIB);
	e = record_get(reader, record_named("identity"), &arena, &value);
	*ret_found = !e && value.size;
	if (*ret_found && !identity_decode(value, ret_identity))
		e = fault(ERR_DAMAGED, "cannot decode the record of this site's identity");
	if (!e)
		e = record_get(reader, record_named("healing"), &arena, &value);
	if (!e && value.size && !decode_healing(value, ret_healing))
		e = fault(ERR_DAMAGED, "cannot decode the record of an incarnation");
	arena_fini(&arena);
	return e;
}
