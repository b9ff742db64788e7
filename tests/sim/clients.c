/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/clients.h"

#include "shim/store/client_wait.h"
#include "tests/sim/etcd.h"
#include "tests/sim/losses.h"

#include <assert.h>
#include <stdlib.h>

#define CLIENT_ARENA_BYTES (4 * MIB)
#define TRIES 3
#define RETRY_MS 40
#define SHARED_NUMBER 1000000 /* contents that several sites write alike */

/* --- keys
 * -------------------------------------------------------------------------------------
 */

static const struct {
	const char *format;
	enum thing_kind kind;
	bool travels;
	bool is_event;
	unsigned weight;
} key_kinds[] = {
	{"/registry/configmaps/default/c-%u", THING_CONFIG, true, false, 5},
	{"/registry/deployments/default/d-%u", THING_DEPLOY, true, false, 5},
	{"/registry/minions/n-%u", THING_NODE, true, false, 3},
	{"/registry/example.com/widgets/default/w-%u", THING_WIDGET, true, false, 4},
	{"/registry/example.com/blobs/default/b-%u", THING_TEXT, true, false, 2},
	{"/registry/events/default/e-%u", THING_EVENT, true, true, 2},
	{"/registry/masterleases/10.0.0.%u", THING_TEXT, false, false, 1},
	{"/registry/leases/kube-system/l-%u", THING_TEXT, false, false, 1},
	{"/outside/%u", THING_TEXT, false, false, 1},
};

#define KEY_KINDS (sizeof(key_kinds) / sizeof(*key_kinds))

/* Where a hub keeps it. */
static void outside(struct sim_key *key)
{
	int size = snprintf(key->outside, sizeof key->outside, "/sites/p%u", key->circle);

	memcpy(key->outside + size, key->text, strlen(key->text) + 1);
}

/* One key in six is a RoleBinding, whatever it would be with basic edits. */
static void make_binding(struct world *world, struct sim_key *key)
{
	struct chance chance = chance_of(world->plan->seed, 2000 + world->key_count);

	if (world->plan->basic_edits || !chance_one_in(&chance, 6))
		return;
	*key = (struct sim_key){.kind = THING_BINDING, .travels = true};
	snprintf(key->text, sizeof key->text, "/registry/rolebindings/default/r-%u",
		 world->key_count / world->circles);
}

void clients_make_keys(struct world *world)
{
	struct chance chance = chance_of(world->plan->seed, 2);
	unsigned total = 0;

	for (size_t i = 0; i < KEY_KINDS; i++)
		total += key_kinds[i].weight;
	for (world->key_count = 0; world->key_count < world->plan->keys; world->key_count++) {
		struct sim_key *key = &world->keys[world->key_count];
		unsigned at = chance_below(&chance, total);
		size_t kind = 0;

		while (at >= key_kinds[kind].weight)
			at -= key_kinds[kind++].weight;
		*key = (struct sim_key){.kind = key_kinds[kind].kind,
					.travels = key_kinds[kind].travels,
					.is_event = key_kinds[kind].is_event};
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
		snprintf(key->text, sizeof key->text, key_kinds[kind].format,
			 world->key_count / world->circles);
#pragma GCC diagnostic pop
		make_binding(world, key);
		key->circle = world->key_count % world->circles;
		outside(key);
	}
}

/* --- objects
 * ----------------------------------------------------------------------------------
 */

struct writing {
	struct sim_site *site;
	struct chance chance;
	uint32_t number; /* of what this write puts there */
};

static uint32_t now_seconds(const struct writing *writing)
{
	return (uint32_t)(1 + writing->site->world->now_ms / 1000);
}

static void create(struct writing *writing, unsigned key, struct thing *thing)
{
	struct chance *chance = &writing->chance;
	bool alike = chance_one_in(chance, 6); /* with what other sites create */
	uint32_t number = alike ? SHARED_NUMBER + key : writing->number;

	*thing = (struct thing){.kind = writing->site->world->keys[key].kind};
	if (thing->kind != THING_CONFIG)
		thing->spec = number;
	if (!thing_has_uid(thing->kind))
		return;
	thing->uid = chance_one_in(chance, 8) ? SHARED_NUMBER + key : writing->number;
	thing->generation = 1;
	thing->created = now_seconds(writing);
	if (thing->kind == THING_EVENT)
		return;
	thing->labels[0] = number;
	if (chance_one_in(chance, 3))
		thing->finalizers[chance_below(chance, THING_FINALIZERS)] = true;
	/* Two that may go at two sites, after which nobody takes the last. */
	if (chance_one_in(chance, 6))
		thing->finalizers[0] = thing->finalizers[1] = true;
	if (thing->kind == THING_CONFIG)
		thing->entries[0] = number;
	if (thing->kind == THING_DEPLOY)
		thing->replicas = 1 + chance_below(chance, 5);
}

static void change_spec(struct writing *writing, struct thing *thing)
{
	struct chance *chance = &writing->chance;

	if (thing->kind == THING_CONFIG) {
		thing->entries[chance_below(chance, THING_ENTRIES)] =
			chance_one_in(chance, 4) ? 0 : writing->number;
		return;
	}
	if (thing->kind == THING_DEPLOY && chance_one_in(chance, 2))
		thing->replicas = (thing->replicas + 1 + chance_below(chance, 4)) % 300;
	else
		thing->spec = writing->number;
	thing->generation++;
}

static void change_status(struct writing *writing, struct thing *thing)
{
	struct chance *chance = &writing->chance;

	if (thing->kind == THING_CONFIG || thing->kind == THING_BINDING)
		change_spec(writing, thing);
	else if (thing->kind == THING_NODE && chance_below(chance, 3))
		thing->conditions[chance_below(chance, THING_CONDITIONS)] = writing->number;
	else
		thing->status = writing->number;
}

/* As an apiserver does it; true: the object is to be deleted in this write. */
static bool change_deletion(struct writing *writing, struct thing *thing)
{
	struct chance *chance = &writing->chance;
	unsigned which = chance_below(chance, THING_FINALIZERS);

	if (!thing->deleted && (thing->finalizers[0] || thing->finalizers[1])) {
		thing->deleted = now_seconds(writing);
		thing->has_grace = true;
		thing->grace = chance_one_in(chance, 4) ? 30 : 0;
		thing->generation++;
		return false;
	}
	if (!thing->finalizers[which])
		which = !which;
	if (thing->finalizers[which])
		thing->finalizers[which] = false;
	else if (!thing->deleted)
		return true; /* nothing holds it */
	if (thing->deleted && thing->grace)
		thing->grace = 0;
	return thing->deleted && !thing->finalizers[0] && !thing->finalizers[1];
}

static void toggle(const struct writing *writing, uint32_t *field)
{
	*field = *field ? 0 : writing->number;
}

/* Removes a field that is present, or adds it again. */
static void toggle_field(struct writing *writing, struct thing *thing)
{
	struct chance *chance = &writing->chance;

	if (thing->kind == THING_NODE || chance_one_in(chance, 4)) {
		toggle(writing, &thing->notes[chance_below(chance, THING_NOTES)]);
	} else if (thing->kind == THING_CONFIG) {
		toggle(writing, &thing->entries[chance_below(chance, THING_ENTRIES)]);
	} else if (thing->kind == THING_DEPLOY) {
		thing->replicas = thing->replicas ? 0 : 1 + chance_below(chance, 5);
		thing->generation++;
	} else if (thing->kind == THING_WIDGET && chance_one_in(chance, 6)) {
		toggle(writing, &thing->status);
	} else {
		toggle(writing, &thing->spec);
		thing->generation++;
	}
}

/* Changes which fields the object has, or its storage version.  false: the write does neither. */
static bool change_shape(struct writing *writing, struct thing *thing)
{
	struct chance *chance = &writing->chance;

	if (writing->site->world->plan->basic_edits || !chance_one_in(chance, 3))
		return false;
	if (thing->kind != THING_WIDGET || chance_one_in(chance, 2)) {
		toggle_field(writing, thing);
		return true;
	}
	thing->version = (thing->version + 1) % THING_VERSIONS;
	if (chance_one_in(chance, 3))
		change_spec(writing, thing);
	else if (chance_one_in(chance, 3))
		toggle_field(writing, thing);
	return true;
}

/* true: the object is to be deleted. */
static bool change(struct writing *writing, struct thing *thing)
{
	struct chance *chance = &writing->chance;

	if (writing->site->world->plan->deletes && !thing->finalizers[0] && !thing->finalizers[1] &&
	    chance_one_in(chance, 2))
		return true;
	if (thing->kind == THING_TEXT || thing->kind == THING_EVENT) {
		thing->spec = writing->number;
		return chance_one_in(chance, 8);
	}
	if (change_shape(writing, thing))
		return false;
	switch (chance_below(chance, 12)) {
	case 0:
	case 1:
	case 2:
		change_spec(writing, thing);
		return false;
	case 3:
	case 4:
	case 5:
		change_status(writing, thing);
		return false;
	case 6:
	case 7:
		thing->labels[chance_below(chance, THING_LABELS)] =
			chance_one_in(chance, 3) ? 0 : writing->number;
		return false;
	case 8:
		thing->notes[chance_below(chance, THING_NOTES)] =
			chance_one_in(chance, 3) ? 0 : writing->number;
		return false;
	case 9: /* several at once */
		change_spec(writing, thing);
		change_status(writing, thing);
		thing->labels[0] = writing->number;
		return false;
	default:
		return change_deletion(writing, thing);
	}
}

/* --- ops
 * --------------------------------------------------------------------------------------
 */

void client_op_free(struct client_op *client)
{
	arena_fini(&client->arena);
	free(client);
}

static struct bytes key_bytes(const struct sim_site *site, unsigned key)
{
	return bytes_of_string(site->space.keys.size ? site->world->keys[key].outside
						     : site->world->keys[key].text);
}

static void put_value(struct client_op *client, unsigned at, const struct thing *thing)
{
	struct buffer buffer = BUFFER_INIT(THING_BYTES_MAX);
	bool ok;

	thing_put(thing, &buffer);
	ok = arena_copy(&client->arena, buffer_bytes(&buffer), &client->values[at]);
	assert(ok);
	buffer_fini(&buffer);
}

/* Only a site writes Events. */
bool client_may_write(const struct sim_site *site, unsigned key)
{
	const struct sim_key *described = &site->world->keys[key];

	return described->circle == site->circle && !(described->is_event && site->is_hub);
}

/* What an apiserver does to a key that holds `seen` (NULL: nothing); true: it deletes it. */
static bool think(struct writing *writing, unsigned key, const struct bytes *seen,
		  struct thing *thing)
{
	const struct world *world = writing->site->world;

	if (world->plan->slow_links && writing->number % 11 == 0)
		writing->number |= THING_HUGE;
	if (!seen) {
		create(writing, key, thing);
		return false;
	}
	if (!thing_read(world->keys[key].kind, *seen, thing))
		world_fail(writing->site->world, "I5", "%s cannot be read", world->keys[key].text);
	return change(writing, thing);
}

bool client_think(struct sim_site *site, struct chance *chance, unsigned key,
		  const struct bytes *seen, struct buffer *value)
{
	struct writing writing = {
		.site = site, .chance = *chance, .number = site->world->next_number++};
	struct thing thing;
	bool deletes = think(&writing, key, seen, &thing);

	*chance = writing.chance;
	if (!deletes)
		thing_put(&thing, value);
	return deletes;
}

/* One more key, if it is in none of the requests yet. */
static void add_key(struct writing *writing, struct client_op *client, unsigned key)
{
	const struct held_key *held = &writing->site->now.held[key];
	unsigned at = client->key_count;
	struct thing thing;
	bool deletes;

	for (unsigned i = 0; i < at; i++)
		if (client->keys[i] == key)
			return;
	if (!client_may_write(writing->site, key))
		return;
	writing->number = writing->site->world->next_number++;
	deletes = think(writing, key, held->live ? &held->value : NULL, &thing);
	client->keys[at] = key;
	client->key_count++;
	client->compares[at] = (struct compare){.result = COMPARE_EQUAL,
						.target = COMPARE_MOD,
						.key = key_bytes(writing->site, key),
						.number = held->live ? held->mod_revision : 0};
	if (deletes) {
		client->requests[at].kind = REQUEST_DELETE;
		client->requests[at].as.delete_range.key = key_bytes(writing->site, key);
		return;
	}
	put_value(client, at, &thing);
	client->requests[at].kind = REQUEST_PUT;
	client->requests[at].as.put.key = key_bytes(writing->site, key);
	client->requests[at].as.put.value = client->values[at];
}

static void fill_txn(struct client_op *client)
{
	client->op.kind = OP_TXN;
	client->op.in.txn = (struct txn_op){.compares = client->compares,
					    .compare_count = client->key_count,
					    .success = client->requests,
					    .success_count = client->key_count};
}

/* As users without a CAS write. */
static void fill_blind(struct client_op *client)
{
	if (client->requests[0].kind == REQUEST_PUT) {
		client->op.kind = OP_PUT;
		client->op.in.put = client->requests[0].as.put;
	} else {
		client->op.kind = OP_DELETE;
		client->op.in.delete_range = client->requests[0].as.delete_range;
	}
}

/* In one run of three, most writes go to one key, so that edits of one field meet more often. */
static bool is_contended(const struct plan *plan)
{
	struct chance chance = chance_of(plan->seed, 13);

	return !plan->basic_edits && chance_one_in(&chance, 3);
}

unsigned client_some_key(const struct sim_site *site, struct chance *chance)
{
	unsigned circles = site->world->circles;
	unsigned at = chance_below(chance, site->world->key_count / circles);

	if (is_contended(site->world->plan) && !chance_one_in(chance, 4))
		at = 0;
	return at * circles + site->circle;
}

static void write_keys(struct sim_site *site, uint64_t seed, unsigned first, unsigned tries)
{
	struct writing writing = {.site = site, .chance = chance_of(seed, tries)};
	struct client_op *client = calloc(1, sizeof(*client));
	unsigned more = chance_one_in(&writing.chance, 10)
				? 1 + chance_below(&writing.chance, WRITE_KEYS_MAX - 1)
				: 0;

	assert(client);
	arena_init(&client->arena, CLIENT_ARENA_BYTES);
	client->op.arena = &client->arena;
	client->site = site->number;
	client->chance = seed;
	client->tries = tries;
	add_key(&writing, client, first);
	for (; more; more--)
		add_key(&writing, client, client_some_key(site, &writing.chance));
	if (!client->key_count) {
		client_op_free(client);
		return;
	}
	if (client->key_count == 1 && chance_one_in(&writing.chance, 12))
		fill_blind(client);
	else
		fill_txn(client);
	for (unsigned i = 0; i < client->key_count; i++)
		world_tell(site->world, "    %s %s %s (was %lld)", site_name(site),
			   client->values[i].data ? "puts" : "deletes",
			   site->world->keys[client->keys[i]].text,
			   (long long)client->compares[i].number);
	site_submit(site, &client->op, client);
}

/* During a recovery, the clients of a site wait, and those of a hub do not. */
static bool may_write(const struct sim_site *site)
{
	return site_is_ready(site) && (site->is_hub || !losses_is_recovering(site));
}

void client_write(struct sim_site *site, uint64_t seed)
{
	struct chance chance = chance_of(seed, 7);

	if (site->etcd)
		etcd_write(site->etcd, &chance);
	else if (may_write(site) && site->world->oracle.count + WRITE_KEYS_MAX * 8 < WRITES_MAX)
		write_keys(site, seed, client_some_key(site, &chance), TRIES);
}

void client_retry(struct sim_site *site, struct client_op *client)
{
	if (may_write(site))
		write_keys(site, client->chance, client->keys[0], client->tries - 1);
	client_op_free(client);
}

unsigned client_changed(const struct client_op *client)
{
	if (client->op.err)
		return 0;
	if (client->op.kind == OP_TXN)
		return client->op.out.txn.succeeded ? client->key_count : 0;
	if (client->op.kind == OP_DELETE)
		return (unsigned)client->op.out.delete_range.deleted;
	return client->op.kind == OP_PUT ? 1 : 0;
}

void client_done(struct sim_site *site, struct client_op *client)
{
	struct world *world = site->world;
	/* A real server queues a compaction that meets a merge in several commits. */
	bool waits = client->op.kind == OP_COMPACT && client->op.err == ERR_NOT_LEADER &&
		     (site->host->clients_waited || client_wait_is_on(site->store));

	if (client->op.err == ERR_NO_SPACE)
		world_count(world, SEEN_DISK_FULL);
	else if (client->op.err && !waits && client->op.err != ERR_COMPACTED &&
		 client->op.err != ERR_FUTURE_REVISION)
		world_fail(world, "host", "%s: a write is answered %s", site_name(site),
			   err_name(client->op.err));
	if (client->op.kind == OP_TXN && !client->op.err && client->op.out.txn.succeeded &&
	    client->key_count > 1)
		world_count(world, SEEN_TXN_MULTI);
	if (client->op.kind != OP_TXN || client->op.err || client->op.out.txn.succeeded) {
		client_op_free(client);
		return;
	}
	world_count(world, SEEN_CAS_LOST);
	if (client->tries <= 1) {
		client_op_free(client);
		return;
	}
	client->tries--;
	queue_put(&world->queue, (struct sim_event){.at_ms = world->now_ms + RETRY_MS,
						    .kind = EVENT_RETRY,
						    .target = site->number,
						    .data = client});
}

/* --- maintenance
 * ------------------------------------------------------------------------------
 */

static struct client_op *new_op(struct sim_site *site, enum op_kind kind)
{
	struct client_op *client = calloc(1, sizeof(*client));

	assert(client);
	arena_init(&client->arena, CLIENT_ARENA_BYTES);
	client->op.kind = kind;
	client->site = site->number;
	return client;
}

void client_compact(struct sim_site *site, uint64_t seed)
{
	struct chance chance = chance_of(seed, 3);
	int64_t from = site_is_ready(site) ? store_compacted(site->store) : 0;
	struct client_op *client;

	if (site->etcd) {
		etcd_compact(site->etcd, &chance);
		return;
	}
	/* What was not read yet must not be swept. */
	if (!site_is_ready(site) || site->now.head <= 1 || from >= site->now.head)
		return;
	client = new_op(site, OP_COMPACT);
	client->op.in.compact.revision =
		chance_one_in(&chance, 3)
			? site->now.head
			: chance_between(&chance, from < 1 ? 1 : from + 1, site->now.head);
	world_count(site->world, SEEN_PRUNED);
	world_tell(site->world, "    %s compacts at %lld", site_name(site),
		   (long long)client->op.in.compact.revision);
	site_submit(site, &client->op, client);
}

void client_clear_alarm(struct sim_site *site)
{
	struct client_op *client;

	if (!site->running || site->etcd)
		return;
	client = new_op(site, OP_ALARM_CLEAR);
	client->op.in.alarm = ALARM_NOSPACE;
	site_submit(site, &client->op, client);
}
