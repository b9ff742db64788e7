/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/fill.h"

#include "shim/base/crc32c.h"
#include "shim/store/schema.h"
#include "shim/store/sync.h"
#include "sync/etcd/keys.h"
#include "sync/mirror/internal.h"
#include "sync/slice.h"

#include <stdio.h>
#include <stdlib.h>

#define ROWS_MAX 500 /* in one transaction of the store */

static void on_done(struct op *op)
{
	(void)op;
}

enum err fill_run(struct store *store, struct op *op)
{
	enum err e;

	op->on_done = on_done;
	e = store_submit(store, op);
	if (!e)
		e = store_turn(store);
	return e ? e : op->err;
}

struct item { /* of a key, or a record of the engine */
	struct bytes name;
	struct bytes value;
	struct bytes meta;
	bool is_record;
	bool live;
};

/* A key whose value is to be read where apiservers have it. */
struct apart {
	struct list node;
	int64_t version;
	enum place_part copy;
	struct bytes key, meta; /* behind the struct */
};

/* A record that is stored in pieces, which are read after the scan. */
struct split {
	struct list node;
	struct reference reference;
	int64_t mod_revision;
	size_t key_size;
	uint8_t key[];
};

struct filling {
	const struct fill_config *config;
	struct etcd_client *client;
	int64_t revision;
	struct item rows[ROWS_MAX];
	size_t count;
	struct arena arena; /* of their bytes */
	struct list apart;
	struct list split;
};

static enum err put_rows(struct apply *apply, void *context)
{
	const struct filling *filling = context;
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < filling->count; i++) {
		const struct item *row = &filling->rows[i];

		if (row->is_record)
			e = apply_set_state(apply, row->name, row->value);
		else if (row->live)
			e = apply_put(apply, &(struct kv){.key = row->name, .value = row->value},
				      row->meta, true);
		else
			e = apply_delete(apply, row->name, row->meta, false);
	}
	return e;
}

static enum err flush(struct filling *filling)
{
	struct op op = {.kind = OP_APPLY,
			.arena = &filling->arena,
			.in.apply = {.fn = put_rows, .context = filling}};
	enum err e = filling->count ? fill_run(filling->config->store, &op) : ERR_OK;

	filling->count = 0;
	arena_reset(&filling->arena);
	return e;
}

/* The store's name for a key or a record. */
static bool name_of(struct filling *filling, bool is_record, struct bytes tail,
		    struct bytes *ret_name)
{
	struct bytes site = bytes_of_string(filling->config->site);
	const struct bytes of_record[] = {site, BYTES_LITERAL("/"), tail};
	const struct bytes of_key[] = {BYTES_LITERAL(PLACE_VALUES), site, tail};

	return slice_join(&filling->arena, is_record ? of_record : of_key, 3, ret_name);
}

static enum err set_apart(struct filling *filling, struct bytes key, int64_t version,
			  const struct key_record *record)
{
	struct bytes meta = record->meta;
	struct apart *apart = calloc(1, sizeof(*apart) + key.size + meta.size);
	uint8_t *data = (uint8_t *)(apart + 1);

	if (!apart)
		return fault(ERR_NOMEM, "a long value");
	memcpy(data, key.data, key.size);
	if (meta.size)
		memcpy(data + key.size, meta.data, meta.size);
	apart->version = version;
	apart->copy = record->copy;
	apart->key = bytes_of(data, key.size);
	apart->meta = bytes_of(data + key.size, meta.size);
	list_append(&filling->apart, &apart->node);
	return ERR_OK;
}

static enum err tell_key(const struct filling *filling, struct bytes key, int64_t version,
			 bool is_live, enum place_part copy)
{
	const struct fill_config *config = filling->config;

	return config->on_key ? config->on_key(config->context, key, version, is_live, copy)
			      : ERR_OK;
}

static enum err add_row(struct filling *filling, const struct item *row)
{
	filling->rows[filling->count++] = *row;
	return filling->count == ROWS_MAX || filling->arena.used_bytes > 8 * MIB ? flush(filling)
										 : ERR_OK;
}

static enum err add_key(struct filling *filling, const struct kv *kv, struct item *row)
{
	struct key_record record;
	int64_t version;
	enum err e = key_record_decode(kv->value, &filling->arena, &record);

	if (e)
		return e;
	version = record.mod_revision ? record.mod_revision : kv->mod_revision;
	if (record.is_apart)
		return set_apart(filling, row->name, version, &record);
	row->live = record.live;
	row->value = record.value;
	if (!arena_copy(&filling->arena, record.meta, &row->meta))
		return fault(ERR_NOMEM, "a row");
	e = tell_key(filling, row->name, version, record.live, 0);
	return e ? e : add_row(filling, row);
}

/* Where an apiserver has written another one since, and there is no copy, what was known of the key
 * means nothing: then that is a write of a new object. */
static enum err find_value(struct filling *filling, const struct apart *apart,
			   struct bytes *ret_value, char *problem)
{
	size_t prefix = sizeof(PLACE_VALUES) - 1 + strlen(filling->config->site);
	struct bytes name;
	struct kv found;

	if (keys_get(filling->client, apart->key, filling->revision, &found, problem) != STATUS_OK)
		return ERR_MALFORMED;
	if (found.mod_revision == apart->version) {
		*ret_value = found.value;
		return ERR_OK;
	}
	if (!apart->copy)
		return ERR_OK;
	if (!place_name(filling->config->site, apart->copy,
			bytes_of(apart->key.data + prefix, apart->key.size - prefix),
			&filling->arena, &name))
		return fault(ERR_NOMEM, "a name");
	if (keys_get(filling->client, name, filling->revision, &found, problem) != STATUS_OK)
		return ERR_MALFORMED;
	return found.mod_revision ? key_copy_decode(found.value, &filling->arena, ret_value)
				  : ERR_OK;
}

static enum err fetch(struct filling *filling, const struct apart *apart, char *problem)
{
	struct item row = {.name = apart->key, .meta = apart->meta, .live = true};
	enum err e = find_value(filling, apart, &row.value, problem);

	if (e || !row.value.size)
		return e;
	e = tell_key(filling, row.name, apart->version, true, apart->copy);
	if (!e)
		e = add_row(filling, &row);
	return e ? e : flush(filling); /* before the client's next call */
}

static enum err add_state(struct filling *filling, const struct kv *kv, char *problem)
{
	const struct fill_config *config = filling->config;
	struct item row = {.live = false};
	enum place_part part;
	struct bytes tail;
	enum err e = ERR_OK;

	if (!place_part_of(config->site, kv->key, &part, &tail) ||
	    (part != PLACE_KEYS && part != PLACE_RECORDS && part != PLACE_GAPS))
		return ERR_OK;
	row.is_record = part == PLACE_RECORDS;
	if (row.is_record && bytes_equal(tail, WATERMARK_RECORD))
		return config->on_watermark ? config->on_watermark(config->context, kv->value)
					    : ERR_OK;
	if (!name_of(filling, row.is_record, tail, &row.name) ||
	    (row.is_record && !arena_copy(&filling->arena, kv->value, &row.value)))
		e = fault(ERR_NOMEM, "a row");
	if (!e && part == PLACE_GAPS)
		e = config->on_gap ? config->on_gap(config->context, row.name) : ERR_OK;
	else if (!e)
		e = row.is_record ? add_row(filling, &row) : add_key(filling, kv, &row);
	return e ? schema_problem(problem, e, "cannot load site %s from etcd: %s", config->site,
				  err_text(e))
		 : ERR_OK;
}

/* --- records in pieces ------------------------------------------------------------------------ */

static enum err tell_pieces(const struct filling *filling, const struct reference *reference,
			    struct bytes record)
{
	const struct fill_config *config = filling->config;

	return config->on_pieces ? config->on_pieces(config->context, reference, record) : ERR_OK;
}

static enum err on_state(void *context, const struct kv *kv, char *problem)
{
	struct filling *filling = context;
	struct reference reference;
	enum place_part part;
	struct split *split;
	struct bytes tail;

	if (place_part_of(filling->config->site, kv->key, &part, &tail) && part == PLACE_PIECES)
		return reference_of_piece(tail, &reference)
			       ? tell_pieces(filling, &reference, bytes_of(NULL, 0))
			       : ERR_OK;
	if (!reference_decode(kv->value, &reference))
		return add_state(filling, kv, problem);
	split = malloc(sizeof(*split) + kv->key.size);
	if (!split)
		return fault(ERR_NOMEM, "a record in pieces");
	*split = (struct split){
		.reference = reference, .mod_revision = kv->mod_revision, .key_size = kv->key.size};
	memcpy(split->key, kv->key.data, kv->key.size);
	list_append(&filling->split, &split->node);
	return tell_pieces(filling, &reference, kv->key);
}

static enum err read_pieces(struct filling *filling, const struct split *split,
			    struct buffer *whole, char *problem)
{
	for (unsigned i = 0; i < split->reference.count; i++) {
		struct bytes name;
		struct kv piece;

		if (!reference_piece_name(filling->config->site, &split->reference, i,
					  &filling->arena, &name))
			return fault(ERR_NOMEM, "the key of a piece");
		if (keys_get(filling->client, name, filling->revision, &piece, problem) !=
		    STATUS_OK)
			return ERR_MALFORMED;
		if (!buffer_append(whole, piece.value))
			return fault(ERR_NOMEM, "a record in pieces");
	}
	if (crc32c(0, buffer_bytes(whole)) == split->reference.crc)
		return ERR_OK;
	return schema_problem(problem, ERR_MALFORMED,
			      "cannot load site %s from etcd: pieces below " PLACE_STATES
			      "%s/p/%s/ are missing or corrupt. Restore them from an etcd snapshot",
			      filling->config->site, filling->config->site, split->reference.id);
}

static enum err add_split(struct filling *filling, const struct split *split, char *problem)
{
	struct buffer whole = BUFFER_INIT(STATE_VALUE_BYTES_MAX);
	enum err e = read_pieces(filling, split, &whole, problem);
	const struct kv kv = {.key = bytes_of(split->key, split->key_size),
			      .value = buffer_bytes(&whole),
			      .mod_revision = split->mod_revision};

	if (!e)
		e = add_state(filling, &kv, problem);
	buffer_fini(&whole);
	return e;
}

/* --- the site --------------------------------------------------------------------------------- */

enum err fill_store(const struct fill_config *config, struct etcd_client *client, int64_t revision,
		    char problem[STORE_PROBLEM_BYTES])
{
	struct filling *filling = calloc(1, sizeof(*filling));
	const struct keys_taker taker = {.key = on_state, .context = filling};
	char prefix[sizeof(PLACE_STATES) + ENROL_NAME_BYTES_MAX + 2];
	enum err e;

	if (!filling)
		return fault(ERR_NOMEM, "a site");
	filling->config = config;
	filling->client = client;
	filling->revision = revision;
	list_init(&filling->apart);
	list_init(&filling->split);
	arena_init(&filling->arena, 64 * MIB);
	snprintf(prefix, sizeof(prefix), PLACE_STATES "%s/", config->site);
	e = keys_read(client, prefix, revision, &taker, problem);
	list_for_each_safe (node, next, &filling->split) {
		struct split *split = container_of(node, struct split, node);

		if (!e)
			e = add_split(filling, split, problem);
		free(split);
	}
	if (!e)
		e = flush(filling);
	list_for_each_safe (node, next, &filling->apart) {
		struct apart *apart = container_of(node, struct apart, node);

		if (!e)
			e = fetch(filling, apart, problem);
		free(apart);
	}
	arena_fini(&filling->arena);
	free(filling);
	return e;
}
