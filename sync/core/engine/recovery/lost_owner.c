/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/recovery/lost_owner.h"

#include "shim/base/grow.h"
#include "shim/base/slice.h"
#include "shim/store/client_wait.h"
#include "sync/core/engine/pass.h"
#include "sync/core/engine/recovery/encrypted_guard.h"
#include "sync/core/engine/recovery/recovery.h"
#include "sync/core/engine/review/review.h"
#include "sync/core/merge/effect.h"

#include <stdlib.h>
#include <sys/param.h>

struct uid_set { /* The elements are results of effect_of_creation(). */
	uint64_t *list;
	size_t count, capacity;
};

/* Each step reads all objects. */
enum owner_step {
	FIND_LIVE,
	FIND_LOST,
	ADD_DATA, /* These objects come first, because the size of the loss note is limited. */
	NOTE_ENCRYPTED,
	ADD_OTHERS,
};

struct owner_pass {
	struct pass pass;
	enum owner_step step;
	struct uid_set known, lost;
	int64_t last_encrypted; /* the revision of the newest object for the guard; 0: none */
	enum err e;
};

static int compare_uids(const void *a, const void *b)
{
	uint64_t first = *(const uint64_t *)a, second = *(const uint64_t *)b;

	return first < second ? -1 : first > second;
}

static enum err add_uid(struct uid_set *set, uint64_t digest)
{
	if (set->count == set->capacity &&
	    !grow_on_heap(&set->list, &set->capacity, 256, sizeof(digest)))
		return fault(ERR_NOMEM, "%zu UIDs", set->count);
	set->list[set->count++] = digest;
	return ERR_OK;
}

static void sort_uids(struct uid_set *set)
{
	if (set->count)
		qsort(set->list, set->count, sizeof(*set->list), compare_uids);
}

static bool has_uid(const struct uid_set *set, struct bytes uid)
{
	uint64_t digest = uid.size ? effect_of_creation(uid) : 0;

	return digest && set->count &&
	       bsearch(&digest, set->list, set->count, sizeof(digest), compare_uids);
}

/* Returns the UID of the claim whose deletion would delete this volume, or nothing. */
static struct bytes owning_claim(const struct lifecycle *object)
{
	return slice_is(object->reclaim_policy, "Delete") ? object->claim.uid : bytes_of(NULL, 0);
}

/* --- on the writer ---------------------------------------------------------------------------- */

static enum err remove_owners(const struct uid_set *lost, struct arena *arena, struct bytes *value)
{
	struct object object;
	size_t kept = 0;
	enum err e = object_split(*value, arena, &object);

	if (e)
		return e;
	for (size_t i = 0; i < object.count; i++) {
		const struct column_id *id = &object.columns[i].id;

		if (id->part != PART_ENTRY || !slice_is(id->sub, "ownerReferences") ||
		    !has_uid(lost, id->entry))
			object.columns[kept++] = object.columns[i];
	}
	return kept == object.count ? ERR_OK : object_splice(object.columns, kept, arena, value);
}

/* Both policies have six letters, so the rest of the value stays valid in every encoding. */
static enum err retain_volume(struct bytes policy, struct arena *arena, struct bytes *value)
{
	size_t offset = (size_t)(policy.data - value->data);
	const struct bytes parts[] = {
		bytes_of(value->data, offset), BYTES_LITERAL("Retain"),
		bytes_of(policy.data + policy.size, value->size - offset - policy.size)};

	return slice_join(arena, parts, 3, value) ? ERR_OK : fault(ERR_NOMEM, "a volume");
}

static enum err protect_key(struct pass *pass, struct open_key *open)
{
	const struct uid_set *lost = &container_of(pass, struct owner_pass, pass)->lost;
	const struct kv old = {.key = open->key, .value = open->row.kv.value};
	struct bytes value = old.value;
	struct lifecycle object;
	enum err e;

	if (!open->row.live)
		return ERR_OK;
	e = lifecycle_read(value, &open->arena, &object);
	if (!e && has_uid(lost, owning_claim(&object)))
		e = retain_volume(object.reclaim_policy, &open->arena, &value);
	if (!e)
		e = remove_owners(lost, &open->arena, &value);
	return e ? e : review_store(open, &old, value);
}

static void note_protected(struct recovery_record *record)
{
	record->may_lack_owners = false;
	record->has_served = record->groups >> GROUP_CORE & 1;
}

static enum err put_protected(struct pass *pass, struct space_apply *apply)
{
	struct buffer buffer = BUFFER_INIT(RECOVERY_RECORD_BYTES_MAX);
	struct recovery_record after = pass->engine->recovery;
	int64_t last = container_of(pass, struct owner_pass, pass)->last_encrypted;
	enum err e = last ? encrypted_guard_add(apply->store, last) : ERR_OK;

	if (!e && !after.blocks_clients)
		e = client_wait_end(apply->store, CLIENT_WAIT_RECOVERY);
	if (e)
		return e;
	note_protected(&after);
	return record_put(apply, record_named(RECOVERY_RECORD), &buffer,
			  recovery_record_encode(&after, &buffer));
}

/* --- on the engine's thread ------------------------------------------------------------------- */

static bool note_intact(void *context, struct bytes name, struct bytes value)
{
	struct owner_pass *owners = context;
	struct intact_key intact = {0};

	(void)name;
	owners->e = intact_key_decode(value, &intact);
	if (!owners->e && intact.object)
		owners->e = add_uid(&owners->known, intact.object);
	vector_fini(&intact.seen);
	return !owners->e;
}

static enum err note_lost(struct owner_pass *owners, const struct lifecycle *object)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i <= object->owner_count; i++) {
		struct bytes uid =
			i < object->owner_count ? object->owners[i].uid : owning_claim(object);

		if (uid.size && !has_uid(&owners->known, uid))
			e = add_uid(&owners->lost, effect_of_creation(uid));
	}
	return e;
}

static bool holds_data(struct bytes resource)
{
	return slice_is(resource, "persistentvolumeclaims") ||
	       slice_is(resource, "persistentvolumes") || slice_is(resource, "secrets") ||
	       slice_is(resource, "configmaps");
}

/* The report precedes the write, so that a crash cannot hide a change. */
static enum err add_dependent(struct owner_pass *owners, struct bytes key,
			      const struct lifecycle *object)
{
	struct engine *engine = owners->pass.engine;
	const char *change = NULL;

	for (size_t i = 0; i < object->owner_count; i++)
		if (has_uid(&owners->lost, object->owners[i].uid))
			change = "removed the owner reference";
	if (has_uid(&owners->lost, owning_claim(object)))
		change = "set the reclaim policy to Retain";
	if (!change || holds_data(scope_key(engine->stamper->scope, key).resource) !=
			       (owners->step == ADD_DATA))
		return ERR_OK;
	engine_notice(engine, NOTICE_OWNER_LOST, NULL, key, change);
	return pass_add(&owners->pass, key) ? ERR_OK : fault(ERR_NOMEM, "the keys of a pass");
}

/* An object that the hub has received cannot refer to an owner that the hub has not received. */
static void note_encrypted(struct owner_pass *owners, const struct keys_row *row)
{
	struct engine *engine = owners->pass.engine;

	if (row->visible_revision <= engine->recovery.received ||
	    (row->merged && !recovery_is_due(engine, GROUP_CORE) &&
	     row->visible_revision > engine->recovery.revision) ||
	    !encrypted_guard_applies(row->key, row->value))
		return;
	owners->last_encrypted = MAX(owners->last_encrypted, row->visible_revision);
	engine_notice(engine, NOTICE_OWNER_LOST, NULL, row->key,
		      "is encrypted, so its owner is unknown; change it before you delete it");
}

static enum err visit_object(struct key_scan *scan, const struct keys_row *row)
{
	struct owner_pass *owners = scan->context;
	struct lifecycle object;
	enum err e;

	if (!row->live || row->lease) /* An object with a lease expires anyway. */
		return ERR_OK;
	if (owners->step == NOTE_ENCRYPTED) {
		note_encrypted(owners, row);
		return ERR_OK;
	}
	e = lifecycle_read(row->value, &scan->scratch, &object);
	if (e || !object.uid.size)
		return e;
	if (owners->step == FIND_LIVE)
		return add_uid(&owners->known, effect_of_creation(object.uid));
	return owners->step == FIND_LOST ? note_lost(owners, &object)
					 : add_dependent(owners, row->key, &object);
}

static enum err end_step(struct key_scan *scan)
{
	struct owner_pass *owners = scan->context;

	sort_uids(owners->step++ == FIND_LIVE ? &owners->known : &owners->lost);
	return ERR_OK;
}

static enum err add_steps(struct owner_pass *owners)
{
	const struct key_scan scan = {.visit = visit_object, .end = end_step, .context = owners};
	struct engine *engine = owners->pass.engine;
	struct job *job = pass_scan_job(&owners->pass);
	enum err e =
		job ? records_scan(&engine->reader, RECORD_INTACT, note_intact, owners) : ERR_NOMEM;

	for (int step = FIND_LIVE; !e && step <= ADD_OTHERS; step++)
		e = key_scan_add(job, rules_registry(engine->config.ledger.rules), scan);
	return e ? e : owners->e;
}

static void protection_fini(struct pass *pass)
{
	struct owner_pass *owners = container_of(pass, struct owner_pass, pass);

	free(owners->known.list);
	free(owners->lost.list);
}

static void protection_done(struct pass *pass, enum err e)
{
	if (e)
		return;
	note_protected(&pass->engine->recovery);
	recovery_conclude(pass->engine);
}

void lost_owners_protect(struct engine *engine)
{
	static const struct pass_steps steps = {.key = protect_key,
						.end = put_protected,
						.done = protection_done,
						.fini = protection_fini};
	struct owner_pass *owners = pass_new(engine, &steps, sizeof(*owners));

	if (owners)
		pass_end(&owners->pass, add_steps(owners));
}
