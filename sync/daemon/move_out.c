/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/move.h"

#include "shim/base/plural.h"
#include "shim/store/schema.h"
#include "shim/store/sync.h"
#include "sync/daemon/dates.h"
#include "sync/daemon/move_list.h"
#include "sync/daemon/pause_table.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/txn.h"
#include "sync/mirror/place.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#define OPS_MAX 100		  /* of the 128 that an etcd takes */
#define BYTES_WANTED (512 * 1024) /* ... and of its 1.5 MB */

struct moving {
	const struct move_order *order;
	struct etcd_client *client;
	struct store *store;
	struct store_reader *reader;
	const char *site;
	struct arena arena; /* of the batch */
	struct kv puts[OPS_MAX + 2];
	size_t count;
	size_t bytes;
	struct moved moved;
	enum err err; /* of a scan, which has no place for it */
	char *problem;
};

static enum err out_of_memory(const struct moving *moving)
{
	return schema_problem(moving->problem, fault(ERR_NOMEM, "a batch"), "out of memory");
}

/* --- batches ---------------------------------------------------------------------------------- */

static enum err flush(struct moving *moving)
{
	const struct etcd_txn txn = {.puts = moving->puts, .put_count = moving->count};
	struct etcd_txn_answer answer;
	enum status status = STATUS_OK;

	if (moving->count && !moving->order->is_dry_run)
		status = etcd_txn(moving->client, &txn, NULL, &answer, moving->problem);
	arena_reset(&moving->arena);
	moving->count = moving->bytes = 0;
	return status == STATUS_OK ? ERR_OK : ERR_MALFORMED;
}

static enum err make_room(struct moving *moving, size_t bytes)
{
	return moving->count + 2 > OPS_MAX ||
			       (moving->count && moving->bytes + bytes > BYTES_WANTED)
		       ? flush(moving)
		       : ERR_OK;
}

static bool add(struct moving *moving, struct bytes key, struct bytes value)
{
	struct kv *put = &moving->puts[moving->count++];

	*put = (struct kv){.lease = 0};
	moving->bytes += key.size + value.size;
	return arena_copy(&moving->arena, key, &put->key) &&
	       arena_copy(&moving->arena, value, &put->value);
}

/* --- keys and records ------------------------------------------------------------------------- */

/* The value and what is known of it are one transaction (place.h). */
static enum err move_key(struct moving *moving, const struct keys_row *row)
{
	size_t space = strlen(PLACE_VALUES) + strlen(moving->site);
	struct bytes tail = bytes_of(row->key.data + space, row->key.size - space), name, text;
	const struct key_record record = {
		.live = row->live, .meta = row->meta, .value = row->value};
	enum err e;

	if (!row->meta.size && row->lease) /* an apiserver makes it anew, with a lease */
		return ERR_OK;
	e = make_room(moving, 2 * row->value.size + row->meta.size);
	if (!e && row->live && !add(moving, row->key, row->value))
		e = out_of_memory(moving);
	moving->moved.keys += row->live;
	if (e || !row->meta.size)
		return e;
	e = key_record_encode(&record, &moving->arena, &text);
	return e || !place_name(moving->site, PLACE_KEYS, tail, &moving->arena, &name) ||
			       !add(moving, name, text)
		       ? out_of_memory(moving)
		       : ERR_OK;
}

static bool move_record(void *context, struct bytes name, struct bytes value)
{
	struct moving *moving = context;
	size_t prefix = strlen(moving->site) + 1;
	struct bytes tail = bytes_of(name.data + prefix, name.size - prefix), place;

	moving->err = make_room(moving, value.size);
	if (!moving->err &&
	    (!place_name(moving->site, PLACE_RECORDS, tail, &moving->arena, &place) ||
	     !add(moving, place, value)))
		moving->err = out_of_memory(moving);
	return !moving->err;
}

/* Hubs take a site that has one; so it comes last. */
static enum err put_head(struct moving *moving)
{
	struct head head = {.number = store_head(moving->store), .leader = "moved"};
	char name[PLACE_HEAD_NAME_BYTES], text[PLACE_HEAD_BYTES + 1];

	if (getrandom(&head.chance, sizeof(head.chance), 0) != sizeof(head.chance) ||
	    !add(moving, place_head(moving->site, name), head_encode(&head, text)))
		return out_of_memory(moving);
	return flush(moving);
}

/* --- a site ----------------------------------------------------------------------------------- */

static enum err check_free(struct moving *moving)
{
	static const char *const places[] = {PLACE_VALUES, PLACE_STATES};
	char prefix[sizeof(PLACE_STATES) + ENROL_NAME_BYTES_MAX + 1];
	int64_t revision, count = 0;
	enum err e = ERR_OK;

	for (int i = 0; !e && !count && i < 2; i++) {
		snprintf(prefix, sizeof(prefix), "%s%s/", places[i], moving->site);
		e = keys_count(moving->client, prefix, &revision, &count, moving->problem);
		if (!e && !i)
			moving->moved.existing_keys += count;
	}
	return e || !count || moving->order->overwrite
		       ? e
		       : schema_problem(moving->problem, ERR_DUPLICATE_KEY,
					"cannot export: etcd already has %s under %s. "
					"If an earlier attempt left them, add --overwrite",
					COUNTED(count, "key"), prefix);
}

static enum err move_keys(struct moving *moving)
{
	char from[sizeof(PLACE_VALUES) + ENROL_NAME_BYTES_MAX + 1];
	char end[sizeof(from)];
	const struct keys_op op = {
		.key = bytes_of(from, (size_t)snprintf(from, sizeof(from), PLACE_VALUES "%s/",
						       moving->site)),
		.end = bytes_of(
			end, (size_t)snprintf(end, sizeof(end), PLACE_VALUES "%s0", moving->site)),
		.values = true};
	struct store_keys *keys;
	struct keys_row row;
	int64_t revision;
	bool found = true;
	enum err e = store_keys_open(moving->reader, &op, &keys, &revision);

	if (e)
		return schema_problem(moving->problem, e, "%s", err_text(e));
	while (!e && !(e = store_keys_next(keys, &row, &found)) && found)
		e = move_key(moving, &row);
	store_keys_close(keys);
	return e;
}

static enum err move_site(struct moving *moving, const char *site)
{
	char from[ENROL_NAME_BYTES_MAX + 2], end[ENROL_NAME_BYTES_MAX + 2];
	enum err e;

	moving->site = site;
	snprintf(from, sizeof(from), "%s/", site);
	snprintf(end, sizeof(end), "%s0", site);
	e = check_free(moving);
	if (!e)
		e = move_keys(moving);
	if (!e)
		e = store_state_scan(moving->reader, bytes_of_string(from), bytes_of_string(end),
				     move_record, moving);
	if (!e)
		e = moving->err ? moving->err : put_head(moving);
	moving->moved.sites += !e;
	return e;
}

/* --- all -------------------------------------------------------------------------------------- */

static enum err move_sites(struct moving *moving, struct enrol_hub *hub)
{
	struct enrol_site *sites = NULL;
	size_t count = 0;
	enum err e = enrol_hub_list(hub, &sites, &count);

	if (!e)
		e = move_check(moving->client, hub, moving->order->is_dry_run, moving->problem);
	for (size_t i = 0; !e && i < count; i++)
		if (sites[i].profile == PROFILE_TWIN && sites[i].state != SITE_REMOVED)
			e = move_site(moving, sites[i].name);
	free(sites);
	return e || moving->order->is_dry_run ? e : move_list(moving->client, hub, moving->problem);
}

enum err move_out(const struct move_order *order, struct moved *ret_moved,
		  char problem[STORE_PROBLEM_BYTES])
{
	const struct store_config config = {.data_dir = order->data_dir,
					    .quota_bytes = -1,
					    .refuses_new = "it is not the data directory of a hub",
					    .clock = &clock_system};
	struct moving *moving = calloc(1, sizeof(*moving));
	struct enrol_hub *hub = NULL;
	enum err e;

	if (!moving)
		return schema_problem(problem, fault(ERR_NOMEM, "a move"), "out of memory");
	moving->order = order;
	moving->problem = problem;
	arena_init(&moving->arena, 64 * MIB);
	e = enrol_hub_exists(order->data_dir)
		    ? ERR_OK
		    : schema_problem(problem, ERR_MALFORMED,
				     "%s is not the data directory of a hub. Check --data-dir",
				     order->data_dir);
	if (!e)
		e = store_open(&config, &moving->store, problem);
	if (!e)
		e = store_reader_new(moving->store, &moving->reader);
	if (!e)
		e = enrol_hub_open(order->data_dir, daemon_wall_s(), &hub, problem);
	if (!e)
		e = etcd_client_new(order->access, &moving->client, problem);
	if (!e)
		e = move_sites(moving, hub);
	if (!e && !order->is_dry_run)
		e = pause_table_move(order->data_dir, moving->client, problem);
	*ret_moved = moving->moved;
	etcd_client_free(moving->client);
	enrol_hub_close(hub);
	store_reader_free(moving->reader);
	store_close(moving->store);
	arena_fini(&moving->arena);
	free(moving);
	return e;
}
