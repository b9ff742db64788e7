/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/record_storage.h"

#include "shim/base/log.h"
#include "shim/base/slice.h"
#include "shim/store/sync.h"
#include "sync/enrol/text.h"
#include "sync/host/internal.h"
#include "sync/hub/etcd/shared_records.h"
#include "sync/hub/report_list.h"
#include "sync/mirror/mirrors.h"

#include <stdlib.h>

/* The name has no slash, so it cannot be mistaken for a record of a site's engine. */
#define STATE_PREFIX ".record:"
#define STATE_END ".record;"
#define RECORD_BYTES_MAX ((size_t)80 * KIB) /* a full list of reports, and a promotion */

static const struct etcd_patience timeouts = {.call_ms = 3000, .again_ms = 1000};

struct record_storage {
	struct sync_daemon *daemon;
	record_storage_done_fn *done;
	void *context;
	/* Each group maps the names of its sites to [record, mod revision in etcd]. */
	json_t *groups[RECORD_GROUPS];
	json_t *written; /* the record of the write in progress */

	/* The remaining fields belong to the other thread during a write or a poll. */
	char site[ENROL_NAME_BYTES_MAX + 1];
	char *text; /* NULL deletes the record */
	struct op op;
	struct loop_task applied;

	struct etcd_client *client; /* NULL without an etcd */
	struct loop_job job;
	int64_t revision;
	int64_t group_revisions[RECORD_GROUPS];
	json_t *reread[RECORD_GROUPS];
	struct record_changes changes[RECORD_GROUPS]; /* If `since` is 0, `reread` is complete. */
	enum err e;
	char problem[STORE_PROBLEM_BYTES];
};

/* --- the copy in memory ----------------------------------------------------------------------- */

static const json_t *entry_of(const struct record_storage *storage, const char *site)
{
	return json_object_get(storage->groups[shared_records_group(site)], site);
}

const json_t *record_storage_get(const struct record_storage *storage, const char *site)
{
	return json_array_get(entry_of(storage, site), 0);
}

void record_storage_visit(const struct record_storage *storage,
			  void (*visit)(void *context, const char *site), void *context)
{
	for (unsigned i = 0; i < RECORD_GROUPS; i++) {
		json_t *group = storage->groups[i];

		for (void *at = json_object_iter(group); at; at = json_object_iter_next(group, at))
			visit(context, json_object_iter_key(at));
	}
}

static enum err keep(json_t *group, const char *site, json_t *record, json_int_t revision)
{
	if (json_object_set_new_nocheck(group, site, json_pack("[OI]", record, revision)))
		return fault(ERR_NOMEM, "the record of a site");
	return ERR_OK;
}

/* A malformed record counts as an empty one, so that the next write replaces it. */
static enum err decode_into(json_t *group, const char *site, struct bytes text, int64_t revision)
{
	json_t *record = NULL;
	enum err e;

	if (text.size <= RECORD_BYTES_MAX)
		record = json_loadb((const char *)text.data, text.size, 0, NULL);
	if (!json_is_object(record)) {
		json_decref(record);
		record = json_object();
	}
	if (json_object_set_new(record, "machines",
				report_list_restore(json_object_get(record, "machines"))))
		e = fault(ERR_NOMEM, "the record of a site");
	else
		e = keep(group, site, record, revision);
	json_decref(record);
	return e;
}

static void forget_write(struct record_storage *storage)
{
	json_decref(storage->written);
	storage->written = NULL;
	free(storage->text);
	storage->text = NULL;
}

static void end_write(struct record_storage *storage, enum err e)
{
	json_t *group = storage->groups[shared_records_group(storage->site)];

	if (!e && storage->written)
		e = keep(group, storage->site, storage->written, storage->revision);
	else if (!e)
		json_object_del(group, storage->site);
	forget_write(storage);
	storage->done(storage->context, e);
}

/* --- in the hub's store ----------------------------------------------------------------------- */

static bool load_state(void *context, struct bytes name, struct bytes value)
{
	struct record_storage *storage = context;
	char site[ENROL_NAME_BYTES_MAX + 1];

	return !slice_skip(&name, STATE_PREFIX) || !take_text(name, site, sizeof(site)) ||
	       !decode_into(storage->groups[shared_records_group(site)], site, value, 0);
}

static enum err write_state(struct apply *apply, void *context)
{
	const struct record_storage *storage = context;
	char name[sizeof(STATE_PREFIX) + ENROL_NAME_BYTES_MAX];

	snprintf(name, sizeof(name), STATE_PREFIX "%s", storage->site);
	if (!storage->text)
		return apply_delete_state(apply, bytes_of_string(name));
	return apply_set_state(apply, bytes_of_string(name), bytes_of_string(storage->text));
}

static void on_applied(struct loop_task *task)
{
	struct record_storage *storage = container_of(task, struct record_storage, applied);

	end_write(storage, storage->op.err);
}

static void return_to_loop(struct op *op)
{
	struct record_storage *storage = op->owner;

	loop_post(storage->daemon->loop, &storage->applied);
}

static enum err submit(struct record_storage *storage)
{
	storage->applied.fn = on_applied;
	storage->op = (struct op){.owner = storage,
				  .kind = OP_APPLY,
				  .in.apply = {.fn = write_state, .context = storage},
				  .on_done = return_to_loop};
	return store_submit(storage->daemon->store, &storage->op);
}

/* --- in etcd ---------------------------------------------------------------------------------- */

static enum err load_key(void *context, const struct kv *kv, char *problem)
{
	char site[ENROL_NAME_BYTES_MAX + 1];

	if (take_text(kv->key, site, sizeof(site)) &&
	    decode_into(context, site, kv->value, kv->mod_revision))
		return problem_say(problem, ERR_NOMEM, "out of memory");
	return ERR_OK;
}

static enum err reread_group(struct record_storage *storage, unsigned number, int64_t since)
{
	struct record_changes *changes = &storage->changes[number];
	json_t *group = json_object();
	const struct keys_taker taker = {load_key, group};
	enum err e;

	changes->since = since;
	if (since)
		e = shared_records_read_changes(storage->client, number, taker, changes,
						storage->problem);
	else
		e = shared_records_read(storage->client, number, taker, storage->problem);
	if (e)
		json_decref(group);
	else
		storage->reread[number] = group;
	return e;
}

static void merge_changes(struct record_storage *storage, unsigned number)
{
	json_t *group = storage->groups[number];

	/* The next poll reads the whole group if a record was deleted or is missing. */
	if (json_object_update(group, storage->reread[number]) ||
	    (int64_t)json_object_size(group) != storage->changes[number].group_size)
		storage->group_revisions[number] = 0;
	json_decref(storage->reread[number]);
}

static void adopt_groups(struct record_storage *storage)
{
	for (unsigned i = 0; i < RECORD_GROUPS; i++) {
		if (!storage->reread[i])
			continue;
		if (storage->changes[i].since) {
			merge_changes(storage, i);
		} else {
			json_decref(storage->groups[i]);
			storage->groups[i] = storage->reread[i];
		}
		storage->reread[i] = NULL;
	}
}

static void poll_groups(struct loop_job *job)
{
	struct record_storage *storage = container_of(job, struct record_storage, job);
	int64_t revisions[RECORD_GROUPS];
	enum err e = shared_records_poll(storage->client, revisions, storage->problem);

	for (unsigned i = 0; !e && i < RECORD_GROUPS; i++) {
		int64_t known = storage->group_revisions[i];

		if (revisions[i] == known)
			continue;
		e = storage->daemon->is_stopping
			    ? ERR_STOPPED
			    : reread_group(storage, i, known < revisions[i] ? known : 0);
		if (!e)
			storage->group_revisions[i] = revisions[i];
	}
	storage->e = e;
}

static void on_polled(struct loop_job *job)
{
	struct record_storage *storage = container_of(job, struct record_storage, job);

	adopt_groups(storage);
	storage->done(storage->context, storage->e);
}

enum err record_storage_poll(struct record_storage *storage)
{
	storage->job = (struct loop_job){.work = poll_groups, .done = on_polled};
	return loop_offload(storage->daemon->loop, &storage->job);
}

static void swap_key(struct loop_job *job)
{
	struct record_storage *storage = container_of(job, struct record_storage, job);

	storage->e = shared_records_swap(storage->client, storage->site,
					 bytes_of_string(storage->text ? storage->text : ""),
					 &storage->revision, storage->problem);
	if (storage->e == ERR_AGAIN &&
	    reread_group(storage, shared_records_group(storage->site), 0))
		storage->e = ERR_TIMEOUT;
}

static void on_swapped(struct loop_job *job)
{
	struct record_storage *storage = container_of(job, struct record_storage, job);

	adopt_groups(storage);
	end_write(storage, storage->e);
}

static enum err start_swap(struct record_storage *storage)
{
	storage->revision = json_integer_value(json_array_get(entry_of(storage, storage->site), 1));
	storage->job = (struct loop_job){.work = swap_key, .done = on_swapped};
	return loop_offload(storage->daemon->loop, &storage->job);
}

/* --- both ------------------------------------------------------------------------------------- */

enum err record_storage_write(struct record_storage *storage, const char *site, json_t *record)
{
	enum err e;

	snprintf(storage->site, sizeof(storage->site), "%s", site);
	storage->written = json_incref(record);
	storage->text = record ? json_dumps(record, JSON_COMPACT) : NULL;
	if (record && !storage->text)
		e = fault(ERR_NOMEM, "the record of a site");
	else if (record && strlen(storage->text) > RECORD_BYTES_MAX)
		e = ERR_REQUEST_TOO_LARGE;
	else
		e = storage->client ? start_swap(storage) : submit(storage);
	if (e)
		forget_write(storage);
	return e;
}

static enum err connect_or_load(struct record_storage *storage, char problem[PROBLEM_BYTES])
{
	struct sync_daemon *daemon = storage->daemon;
	enum err e;

	if (!daemon->options.mirrors)
		return store_state_scan(daemon->reader, BYTES_LITERAL(STATE_PREFIX),
					BYTES_LITERAL(STATE_END), load_state, storage);
	e = etcd_client_new(mirrors_config(daemon->options.mirrors)->access, &storage->client,
			    problem);
	if (!e)
		etcd_client_be_patient(storage->client, &timeouts);
	return e;
}

enum err record_storage_open(struct sync_daemon *daemon, record_storage_done_fn *done,
			     void *context, struct record_storage **ret_storage,
			     char problem[PROBLEM_BYTES])
{
	struct record_storage *storage = malloc(sizeof(*storage));
	enum err e = ERR_OK;

	if (!storage)
		return fault(ERR_NOMEM, "the records of sites");
	*storage = (struct record_storage){.daemon = daemon, .done = done, .context = context};
	for (unsigned i = 0; !e && i < RECORD_GROUPS; i++) {
		storage->groups[i] = json_object();
		if (!storage->groups[i])
			e = fault(ERR_NOMEM, "the records of sites");
	}
	if (!e)
		e = connect_or_load(storage, problem);
	if (e)
		record_storage_free(storage);
	else
		*ret_storage = storage;
	return e;
}

void record_storage_free(struct record_storage *storage)
{
	if (!storage)
		return;
	for (unsigned i = 0; i < RECORD_GROUPS; i++)
		json_decref(storage->groups[i]);
	forget_write(storage);
	etcd_client_free(storage->client);
	free(storage);
}
