/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_addresses.h"

#include "shim/base/log.h"
#include "sync/fleet/edit/address_pool.h"
#include "sync/fleet/edit/wire_edit.h"
#include "sync/fleet/objects/automatic_addresses.h"

#define SITES_AHEAD_MAX 8 /* whose twins are read for the addresses of lost releases */
#define SERVICES_MAX 10000   /* Further Services of the fleet keep their addresses. */
#define CANDIDATES_MAX 65536 /* addresses that are tried for one Service */

struct address_keeper {
	struct fleet_controller *controller;
	struct workspace *work;
	/* These three describe the revisions that sites have or may get. */
	json_t *owners;	  /* ADDRESS: the key of a Service */
	json_t *released; /* the set of "KEY ADDRESS" */
	json_t *previous; /* "KEY PURPOSE": an address */
	json_t *used;	  /* the set of addresses of the fleet's Services */
	size_t moves;
};

static const char *pair(struct workspace *work, struct bytes key, const char *text)
{
	return (const char *)workspace_format(work, "%.*s %s", BYTES_ARGS(key), text).data;
}

/* The first value of a name stays.  Returns whether the name is new. */
static bool note(struct workspace *work, json_t *map, const char *name, struct bytes value)
{
	if (json_object_get(map, name))
		return false;
	if (json_object_set_new_nocheck(map, name,
					json_stringn_nocheck((const char *)value.data, value.size)))
		work->failed = true;
	return true;
}

/* --- the addresses that sites may have -------------------------------------------------------- */

static void note_service(struct address_keeper *keeper, const struct revision_object *service)
{
	struct workspace *work = keeper->work;
	struct service_addresses all = service_addresses_of(work, service->value);

	for (size_t i = 0; i < all.count; i++) {
		const struct service_address *one = &all.list[i];

		note(work, keeper->owners, one->text, service->key);
		note(work, keeper->released, pair(work, service->key, one->text), service->key);
		note(work, keeper->previous, pair(work, service->key, one->purpose),
		     bytes_of_string(one->text));
	}
}

static void note_revision(struct address_keeper *keeper, struct tracked_placement *placement,
			  const char *name, json_t *seen)
{
	const struct fleet_revision *revision;

	if (!name[0] || !note(keeper->work, seen, name, BYTES_LITERAL("")))
		return;
	revision = control_revision(keeper->controller, placement, name);
	for (size_t i = 0; revision && i < revision->count; i++)
		if (key_starts_with(revision->objects[i].key, SERVICE_KEYS))
			note_service(keeper, &revision->objects[i]);
}

/* Only the twins have the addresses of the releases that a restored hub has lost. */
static void note_sites_ahead(struct address_keeper *keeper,
			     const struct tracked_placement *placement)
{
	const struct range_op range = {.key = BYTES_LITERAL(SERVICE_KEYS), .limit = SERVICES_MAX};

	for (size_t i = 0, count = 0; i < placement->slot_count && count < SITES_AHEAD_MAX; i++) {
		const struct site_slot *slot = placement->slots[i];
		const struct range_result *found;

		if (!slot->recovery.is_ahead)
			continue;
		count++;
		found = control_read_twin(keeper->controller, keeper->work, slot->site->name,
					  range);
		control_excuse_size(keeper->controller);
		for (size_t k = 0; found && k < found->kv_count; k++)
			note_service(keeper,
				     &(struct revision_object){.key = found->kvs[k].key,
							       .value = found->kvs[k].value});
	}
}

static void note_revisions(struct address_keeper *keeper)
{
	struct tracked_placement *first = keeper->controller->placements;
	json_t *seen = json_object();

	for (struct tracked_placement *one = first; one; one = one->next)
		note_revision(keeper, one, one->rollout.current, seen);
	for (struct tracked_placement *one = first; one; one = one->next) {
		for (size_t i = 0; i < one->rollout.stage_count; i++)
			note_revision(keeper, one, one->rollout.stages[i].passed, seen);
		for (size_t i = 0; i < one->slot_count; i++) {
			note_revision(keeper, one, one->slots[i]->receipt.applying, seen);
			note_revision(keeper, one, one->slots[i]->receipt.revision, seen);
		}
	}
	for (struct tracked_placement *one = first; one; one = one->next)
		note_sites_ahead(keeper, one);
	json_decref(seen);
}

/* --- the apiserver's records of one address --------------------------------------------------- */

/* Depending on its version, an apiserver has a bitmap, IPAddress objects, or both. */
struct address_records {
	struct address_pool pool;
	struct kv object; /* the IPAddress */
};

static struct bytes ip_key(struct workspace *work, const char *address)
{
	return workspace_format(work, "ipaddresses/%s", address);
}

static struct address_pool pool_of_cidrs(struct workspace *work, struct bytes value,
					 const char *address)
{
	json_t *json = stored_json(value);
	const json_t *cidrs = object_json_at(json, "spec.cidrs");
	struct address_pool pool = {0};

	for (size_t i = 0; i < json_array_size(cidrs) && !address_pool_has(&pool, address); i++)
		if (json_is_string(json_array_get(cidrs, i)))
			pool = address_pool_of_range(
				work, bytes_of_string(json_string_value(json_array_get(cidrs, i))));
	json_decref(json);
	return pool;
}

static bool read_records(struct address_keeper *keeper, const char *address,
			 struct address_records *records)
{
	enum { OBJECT, CIDRS, BITMAPS, COUNT = BITMAPS + 3 };
	struct workspace *work = keeper->work;
	const struct bytes keys[COUNT] = {
		control_object_key(work, ip_key(work, address)),
		BYTES_LITERAL(FLEET_OBJECTS "servicecidrs/kubernetes"),
		BYTES_LITERAL(FLEET_OBJECTS "ranges/servicenodeports"),
		BYTES_LITERAL(FLEET_OBJECTS "ranges/serviceips"),
		BYTES_LITERAL(FLEET_OBJECTS "ranges/secondaryserviceips"),
	};
	const struct kv *kvs = control_get(keeper->controller, work, keys, COUNT, 0);

	if (!kvs)
		return false;
	records->object = kvs[OBJECT];
	if (records->object.mod_revision &&
	    !wire_edit_part(records->object.value, WIRE_METADATA).size)
		return false;
	for (size_t i = BITMAPS; i < COUNT; i++) {
		records->pool = address_pool_of_bitmap(work, &kvs[i]);
		if (address_pool_is_marked(&records->pool, address))
			return true;
	}
	records->pool = pool_of_cidrs(work, kvs[CIDRS].value, address);
	return records->object.mod_revision && address_pool_has(&records->pool, address);
}

static bool is_free(const struct address_keeper *keeper, const struct address_records *records,
		    const char *address)
{
	return address_pool_has(&records->pool, address) &&
	       !json_object_get(keeper->used, address) &&
	       !address_pool_is_marked(&records->pool, address) &&
	       !control_find_object(keeper->controller, ip_key(keeper->work, address));
}

/* Kubernetes leaves the low addresses to users, so the search begins at the top. */
static const char *find_free(const struct address_keeper *keeper,
			     const struct address_records *records, char room[POOL_ADDRESS_BYTES])
{
	for (uint64_t i = 0; i < records->pool.size && i < CANDIDATES_MAX; i++) {
		address_pool_at(&records->pool, records->pool.size - 1 - i, room);
		if (!json_object_get(keeper->owners, room) && is_free(keeper, records, room))
			return room;
	}
	return NULL;
}

static void move_records(struct txn_draft *draft, const struct address_records *records,
			 const struct address_move *move)
{
	const struct kv *bitmap = &records->pool.bitmap, *object = &records->object;
	struct workspace *work = draft->work;
	struct bytes key = control_object_key(work, ip_key(work, move->to)), metadata;

	if (bitmap->mod_revision) {
		txn_draft_require(draft, bitmap->key, bitmap->mod_revision);
		txn_draft_put(draft, bitmap->key, address_pool_move(work, &records->pool, move));
	}
	if (!object->mod_revision)
		return;
	metadata = wire_edit_set_text(work, wire_edit_part(object->value, WIRE_METADATA),
				      METADATA_NAME, move->to);
	txn_draft_require(draft, object->key, object->mod_revision);
	txn_draft_require(draft, key, 0);
	txn_draft_delete(draft, object->key);
	txn_draft_put(draft, key,
		      wire_edit_with_part(work, object->value, WIRE_METADATA, metadata));
}

/* --- the fleet's Services --------------------------------------------------------------------- */

struct addressed_service {
	struct kv kv;
	const struct live_object *object;
	struct service_addresses addresses;
};

static void commit_move(struct address_keeper *keeper, struct addressed_service *service,
			const struct address_records *records, const struct address_move *move)
{
	const struct tracked_placement *placement = control_find_placement(
		keeper->controller, bytes_of_string(service->object->member.placement));
	struct bytes value = service_address_replace(keeper->work, service->kv.value, move);
	struct txn_draft draft = {.work = keeper->work};
	int64_t revision;

	if (bytes_equal(value, service->kv.value))
		return;
	keeper->moves++;
	/* Another controller may have released the address meanwhile. */
	if (placement)
		control_fence(&draft, placement);
	txn_draft_require(&draft, service->kv.key, service->kv.mod_revision);
	txn_draft_put(&draft, service->kv.key, value);
	move_records(&draft, records, move);
	revision = control_commit_one(keeper->controller, &draft);
	for (size_t i = 0; i < draft.condition_count; i++)
		fleet_controller_notify(keeper->controller, draft.conditions[i].key);
	if (!revision)
		return;
	service->kv.value = value;
	service->kv.mod_revision = revision;
	note(keeper->work, keeper->used, move->to, service->kv.key);
	log_info("fleet: changed a new address of a Service to match the sites",
		 LOG_BYTES("key", service->object->key), LOG_STRING("from", move->from),
		 LOG_STRING("to", move->to));
}

static void correct(struct address_keeper *keeper, struct addressed_service *service,
		    const struct service_address *address)
{
	struct bytes key = service->object->key;
	const json_t *previous =
		json_object_get(keeper->previous, pair(keeper->work, key, address->purpose));
	struct address_move move = {address->text, json_string_value(previous)};
	const char *owner =
		move.to ? json_string_value(json_object_get(keeper->owners, move.to)) : NULL;
	bool is_taken = json_object_get(keeper->owners, address->text) != NULL;
	struct address_records records;
	char room[POOL_ADDRESS_BYTES];

	if (!address->is_automatic || (!is_taken && !owner) ||
	    json_object_get(keeper->released, pair(keeper->work, key, address->text)) ||
	    !read_records(keeper, address->text, &records))
		return;
	if (!owner || !slice_is(key, owner) || !is_free(keeper, &records, move.to))
		move.to = is_taken ? find_free(keeper, &records, room) : NULL;
	if (move.to)
		commit_move(keeper, service, &records, &move);
}

/* The Services of all Placements take part, because any of them may have a wanted address. */
static void correct_all(struct address_keeper *keeper, const struct range_result *found)
{
	struct workspace *work = keeper->work;
	struct addressed_service *services =
		workspace_array(work, found->kv_count, sizeof(*services));

	for (size_t i = 0; services && i < found->kv_count; i++) {
		struct bytes key = found->kvs[i].key;

		slice_skip(&key, FLEET_OBJECTS);
		services[i] = (struct addressed_service){
			found->kvs[i], control_find_object(keeper->controller, key),
			service_addresses_of(work, found->kvs[i].value)};
		for (size_t k = 0; k < services[i].addresses.count; k++)
			note(work, keeper->used, services[i].addresses.list[k].text, key);
	}
	for (size_t i = 0; services && i < found->kv_count && !work->failed; i++) {
		struct addressed_service *service = &services[i];

		if (!service->object || !service->object->member.placement[0])
			continue;
		for (size_t k = 0; k < service->addresses.count && keeper->moves < CONTROL_BATCH;
		     k++)
			correct(keeper, service, &service->addresses.list[k]);
	}
}

static bool has_changed_service(struct fleet_controller *controller,
				struct tracked_placement *placement)
{
	const struct fleet_revision *current =
		control_revision(controller, placement, placement->rollout.current);

	/* If the current revision is lost, nothing shows which addresses have been released. */
	if (!current)
		return false;
	CONTROL_EACH(&controller->objects, struct live_object, object)
	{
		const struct revision_object *released;

		if (!key_starts_with(object->key, SERVICE_KEYS) ||
		    strcmp(object->member.placement, placement->name) != 0)
			continue;
		released = revision_find(current, object->key);
		if (!released || released->hash != object->member.hash)
			return true;
	}
	return false;
}

bool control_keep_addresses(struct fleet_controller *controller,
			    struct tracked_placement *placement)
{
	const struct range_result *services;
	struct address_keeper keeper;
	struct workspace work;
	struct range_op range;

	if (placement->is_verified || placement->spec.is_paused || placement->refusal[0] ||
	    !placement->live_count || !strcmp(placement->live, placement->rollout.current) ||
	    !has_changed_service(controller, placement))
		return !controller->has_failed;
	workspace_init(&work);
	keeper = (struct address_keeper){
		controller, &work, json_object(), json_object(), json_object(), json_object(), 0};
	note_revisions(&keeper);
	range = control_prefix(&work, BYTES_LITERAL(FLEET_OBJECTS SERVICE_KEYS));
	range.limit = SERVICES_MAX;
	services = control_read(controller, &work, &range, 1);
	if (services)
		correct_all(&keeper, services);
	control_excuse_size(controller);
	json_decref(keeper.owners);
	json_decref(keeper.released);
	json_decref(keeper.previous);
	json_decref(keeper.used);
	workspace_fini(&work);
	return !keeper.moves && !controller->has_failed;
}
