/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/fill.h"

#include "shim/base/crc32c.h"
#include "shim/base/problem.h"
#include "shim/base/slice.h"
#include "shim/store/sync.h"
#include "sync/etcd/keys.h"
#include "sync/mirror/internal.h"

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

struct loaded_row { /* a key, or a record of the engine */
	struct bytes name;
	struct bytes value;
	struct bytes meta;
	bool is_record;
	bool live;
};

/* A key whose record does not contain its value.  The value is read separately. */
struct separate_value {
	struct list node;
	int64_t version;
	enum layout_part copy;
	struct bytes key, meta; /* stored after the struct */
};

/* A record that is stored in pieces, which are read after the scan. */
struct split_record {
	struct list node;
	struct reference reference;
	int64_t mod_revision;
	size_t key_size;
	uint8_t key[];
};

struct site_loader {
	const struct fill_config *config;
	struct etcd_client *client;
	int64_t revision;
	struct loaded_row rows[ROWS_MAX];
	size_t count;
	struct arena arena; /* holds the bytes of `rows` */
	struct list separate;
	struct list split;
};

static enum err put_rows(struct apply *apply, void *context)
{
	const struct site_loader *loader = context;
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < loader->count; i++) {
		const struct loaded_row *row = &loader->rows[i];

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

static enum err flush(struct site_loader *loader)
{
	struct op op = {.kind = OP_APPLY,
			.arena = &loader->arena,
			.in.apply = {.fn = put_rows, .context = loader}};
	enum err e = loader->count ? fill_run(loader->config->store, &op) : ERR_OK;

	loader->count = 0;
	arena_reset(&loader->arena);
	return e;
}

/* Returns the name that a key or a record has in the store. */
static bool name_of(struct site_loader *loader, bool is_record, struct bytes tail,
		    struct bytes *ret_name)
{
	struct bytes site = bytes_of_string(loader->config->site);
	const struct bytes of_record[] = {site, BYTES_LITERAL("/"), tail};
	const struct bytes of_key[] = {BYTES_LITERAL(LAYOUT_VALUES), site, tail};

	return slice_join(&loader->arena, is_record ? of_record : of_key, 3, ret_name);
}

static enum err defer_value(struct site_loader *loader, struct bytes key, int64_t version,
			    const struct key_record *record)
{
	struct bytes meta = record->meta;
	struct separate_value *separate = calloc(1, sizeof(*separate) + key.size + meta.size);
	uint8_t *data = (uint8_t *)(separate + 1);

	if (!separate)
		return fault(ERR_NOMEM, "a long value");
	memcpy(data, key.data, key.size);
	if (meta.size)
		memcpy(data + key.size, meta.data, meta.size);
	separate->version = version;
	separate->copy = record->copy;
	separate->key = bytes_of(data, key.size);
	separate->meta = bytes_of(data + key.size, meta.size);
	list_append(&loader->separate, &separate->node);
	return ERR_OK;
}

static enum err report_key(const struct site_loader *loader, const struct loaded_row *row,
			   int64_t version, enum layout_part copy)
{
	const struct fill_config *config = loader->config;
	const struct filled_key filled = {.key = row->name,
					  .version = version,
					  .is_live = row->live,
					  .value_bytes = row->live ? row->value.size : 0,
					  .copy = copy};

	return config->on_key ? config->on_key(config->context, &filled) : ERR_OK;
}

static enum err add_row(struct site_loader *loader, const struct loaded_row *row)
{
	loader->rows[loader->count++] = *row;
	return loader->count == ROWS_MAX || loader->arena.used_bytes > 8 * MIB ? flush(loader)
									       : ERR_OK;
}

static enum err add_key(struct site_loader *loader, const struct kv *kv, struct loaded_row *row)
{
	struct key_record record;
	int64_t version;
	enum err e = key_record_decode(kv->value, &loader->arena, &record);

	if (e)
		return e;
	version = record.mod_revision ? record.mod_revision : kv->mod_revision;
	if (record.is_separate)
		return defer_value(loader, row->name, version, &record);
	row->live = record.live;
	row->value = record.value;
	if (!arena_copy(&loader->arena, record.meta, &row->meta))
		return fault(ERR_NOMEM, "a row");
	e = report_key(loader, row, version, 0);
	return e ? e : add_row(loader, row);
}

/* If an apiserver has overwritten the value and there is no copy, the key's metadata is useless.
 * The value then counts as a write of a new object. */
static enum err find_value(struct site_loader *loader, const struct separate_value *separate,
			   struct bytes *ret_value, char *problem)
{
	size_t prefix = sizeof(LAYOUT_VALUES) - 1 + strlen(loader->config->site);
	struct bytes name;
	struct kv found;

	if (keys_get(loader->client, separate->key, loader->revision, &found, problem) != STATUS_OK)
		return ERR_MALFORMED;
	if (found.mod_revision == separate->version) {
		*ret_value = found.value;
		return ERR_OK;
	}
	if (!separate->copy)
		return ERR_OK;
	if (!layout_key(loader->config->site, separate->copy,
			bytes_of(separate->key.data + prefix, separate->key.size - prefix),
			&loader->arena, &name))
		return fault(ERR_NOMEM, "a name");
	if (keys_get(loader->client, name, loader->revision, &found, problem) != STATUS_OK)
		return ERR_MALFORMED;
	return found.mod_revision ? key_copy_decode(found.value, &loader->arena, ret_value)
				  : ERR_OK;
}

static enum err fetch(struct site_loader *loader, const struct separate_value *separate,
		      char *problem)
{
	struct loaded_row row = {.name = separate->key, .meta = separate->meta, .live = true};
	enum err e = find_value(loader, separate, &row.value, problem);

	if (e || !row.value.size)
		return e;
	e = report_key(loader, &row, separate->version, separate->copy);
	if (!e)
		e = add_row(loader, &row);
	return e ? e : flush(loader); /* the value is valid only until the client's next call */
}

static enum err add_state(struct site_loader *loader, const struct kv *kv, char *problem)
{
	const struct fill_config *config = loader->config;
	struct loaded_row row = {.live = false};
	enum layout_part part;
	struct bytes tail;
	enum err e = ERR_OK;

	if (!layout_part_of(config->site, kv->key, &part, &tail) ||
	    (part != LAYOUT_KEYS && part != LAYOUT_RECORDS && part != LAYOUT_GAPS))
		return ERR_OK;
	row.is_record = part == LAYOUT_RECORDS;
	if (row.is_record && bytes_equal(tail, WATERMARK_RECORD))
		return config->on_watermark ? config->on_watermark(config->context, kv->value)
					    : ERR_OK;
	if (!name_of(loader, row.is_record, tail, &row.name) ||
	    (row.is_record && !arena_copy(&loader->arena, kv->value, &row.value)))
		e = fault(ERR_NOMEM, "a row");
	if (!e && part == LAYOUT_GAPS)
		e = config->on_gap ? config->on_gap(config->context, row.name) : ERR_OK;
	else if (!e)
		e = row.is_record ? add_row(loader, &row) : add_key(loader, kv, &row);
	return e ? problem_say(problem, e, "cannot load site %s from etcd: %s", config->site,
			       err_text(e))
		 : ERR_OK;
}

/* --- records in pieces ------------------------------------------------------------------------ */

static enum err report_pieces(const struct site_loader *loader, const struct reference *reference,
			      struct bytes record)
{
	const struct fill_config *config = loader->config;

	return config->on_pieces ? config->on_pieces(config->context, reference, record) : ERR_OK;
}

static enum err on_state(void *context, const struct kv *kv, char *problem)
{
	struct site_loader *loader = context;
	struct reference reference;
	enum layout_part part;
	struct split_record *split;
	struct bytes tail;

	if (layout_part_of(loader->config->site, kv->key, &part, &tail) && part == LAYOUT_PIECES)
		return reference_of_piece(tail, &reference)
			       ? report_pieces(loader, &reference, bytes_of(NULL, 0))
			       : ERR_OK;
	if (!reference_decode(kv->value, &reference))
		return add_state(loader, kv, problem);
	split = malloc(sizeof(*split) + kv->key.size);
	if (!split)
		return fault(ERR_NOMEM, "a record in pieces");
	*split = (struct split_record){
		.reference = reference, .mod_revision = kv->mod_revision, .key_size = kv->key.size};
	memcpy(split->key, kv->key.data, kv->key.size);
	list_append(&loader->split, &split->node);
	return report_pieces(loader, &reference, kv->key);
}

static enum err read_pieces(struct site_loader *loader, const struct split_record *split,
			    struct buffer *whole, char *problem)
{
	for (unsigned i = 0; i < split->reference.count; i++) {
		struct bytes name;
		struct kv piece;

		if (!reference_piece_name(loader->config->site, &split->reference, i,
					  &loader->arena, &name))
			return fault(ERR_NOMEM, "the key of a piece");
		if (keys_get(loader->client, name, loader->revision, &piece, problem) != STATUS_OK)
			return ERR_MALFORMED;
		if (!buffer_append(whole, piece.value))
			return fault(ERR_NOMEM, "a record in pieces");
	}
	if (crc32c(0, buffer_bytes(whole)) == split->reference.crc)
		return ERR_OK;
	return problem_say(problem, ERR_MALFORMED,
			   "cannot load site %s from etcd: pieces below " LAYOUT_STATES
			   "%s/p/%s/ are missing or corrupt. Restore them from an etcd snapshot",
			   loader->config->site, loader->config->site, split->reference.id);
}

static enum err add_split(struct site_loader *loader, const struct split_record *split,
			  char *problem)
{
	struct buffer whole = BUFFER_INIT(STATE_VALUE_BYTES_MAX);
	enum err e = read_pieces(loader, split, &whole, problem);
	const struct kv kv = {.key = bytes_of(split->key, split->key_size),
			      .value = buffer_bytes(&whole),
			      .mod_revision = split->mod_revision};

	if (!e)
		e = add_state(loader, &kv, problem);
	buffer_fini(&whole);
	return e;
}

/* --- the site --------------------------------------------------------------------------------- */

enum err fill_store(const struct fill_config *config, struct etcd_client *client, int64_t revision,
		    char problem[STORE_PROBLEM_BYTES])
{
	struct site_loader *loader = calloc(1, sizeof(*loader));
	const struct keys_taker taker = {.key = on_state, .context = loader};
	char prefix[sizeof(LAYOUT_STATES) + ENROL_NAME_BYTES_MAX + 2];
	enum err e;

	if (!loader)
		return fault(ERR_NOMEM, "a site");
	loader->config = config;
	loader->client = client;
	loader->revision = revision;
	list_init(&loader->separate);
	list_init(&loader->split);
	arena_init(&loader->arena, 64 * MIB);
	snprintf(prefix, sizeof(prefix), LAYOUT_STATES "%s/", config->site);
	e = keys_read(client, prefix, revision, &taker, problem);
	list_for_each_safe (node, next, &loader->split) {
		struct split_record *split = container_of(node, struct split_record, node);

		if (!e)
			e = add_split(loader, split, problem);
		free(split);
	}
	if (!e)
		e = flush(loader);
	list_for_each_safe (node, next, &loader->separate) {
		struct separate_value *separate = container_of(node, struct separate_value, node);

		if (!e)
			e = fetch(loader, separate, problem);
		free(separate);
	}
	arena_fini(&loader->arena);
	free(loader);
	return e;
}
