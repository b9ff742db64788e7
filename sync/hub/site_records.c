/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/site_records.h"

#include "shim/base/crc32c.h"
#include "shim/base/log.h"
#include "sync/hub/hub.h"
#include "sync/hub/record_storage.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

#define POLL_TICKS 2
#define WAITING_PER_SITE_MAX 4 /* both members, and an operator's commands */
#define DELETES_PER_TICK 32
#define CONFLICTS_MAX 5
#define LIST_DELAY_MS 60000 /* by which this hub's list of sites may lag behind another hub's */
#define STOPPING "the hub is stopping. Try again"

struct waiting_update {
	struct list node;
	char site[ENROL_NAME_BYTES_MAX + 1];
	struct site_record_update update; /* zeroed: deletes the record if it is obsolete */
	unsigned conflicts;
};

struct site_records {
	struct sync_hub *hub;
	struct record_storage *storage;
	struct list waiting; /* a write belongs to the first one */
	enum { RECORDS_IDLE, RECORDS_WRITING, RECORDS_POLLING } state;
	unsigned ticks;
	unsigned deletes; /* that wait */
	bool is_poll_due;
	bool is_known;
};

/* --- reading ---------------------------------------------------------------------------------- */

/* A name that is removed and added again gets another cluster. */
static json_int_t cluster_of(const struct enrol_site *site)
{
	return crc32c(0, bytes_of(&site->cluster, sizeof(site->cluster)));
}

static bool belongs_to(const json_t *record, const struct enrol_site *site)
{
	return json_integer_value(json_object_get(record, "cluster")) == cluster_of(site);
}

const json_t *site_records_get(const struct sync_hub *hub, const char *site)
{
	const json_t *record =
		hub && hub->records ? record_storage_get(hub->records->storage, site) : NULL;
	struct enrol_site listed;

	if (!record || !enrol_hub_find(hub->daemon->hub, site, &listed))
		return NULL;
	return listed.state != SITE_REMOVED && belongs_to(record, &listed) ? record : NULL;
}

bool site_records_are_known(const struct sync_hub *hub)
{
	return hub->records && hub->records->is_known;
}

static bool is_obsolete(const struct site_records *records, const char *site)
{
	const json_t *record = record_storage_get(records->storage, site);
	struct enrol_site listed;
	int64_t written_ms;

	if (!record)
		return false;
	if (enrol_hub_find(records->hub->daemon->hub, site, &listed) && belongs_to(record, &listed))
		return listed.state == SITE_REMOVED;
	written_ms = MAX(json_integer_value(json_object_get(record, "written-ms")), 0);
	return !sites_may_lack(records->hub, site) &&
	       llabs(clock_system.wall_ms(NULL) - written_ms) > LIST_DELAY_MS;
}

/* --- writing ---------------------------------------------------------------------------------- */

static struct waiting_update *first_of(struct site_records *records)
{
	return container_of(records->waiting.next, struct waiting_update, node);
}

static void finish(struct site_records *records, struct waiting_update *waiting,
		   const char *problem)
{
	list_remove(&waiting->node);
	assert(records->waiting.next != &waiting->node);
	if (waiting->update.done)
		waiting->update.done(waiting->update.context, problem);
	else
		records->deletes--;
	free(waiting);
}

static enum err explain(enum err e, char problem[PROBLEM_BYTES])
{
	return problem_say(problem, e,
			   "the hub cannot store the site's record (%s). Run `kedge status` at the "
			   "hub",
			   err_text(e));
}

static enum err start_edit(struct site_records *records, const struct waiting_update *waiting,
			   char problem[PROBLEM_BYTES])
{
	const json_t *old = site_records_get(records->hub, waiting->site);
	struct enrol_site listed;
	json_t *record;
	enum err e;

	if (!enrol_hub_find(records->hub->daemon->hub, waiting->site, &listed) ||
	    listed.state == SITE_REMOVED)
		return problem_say(problem, ERR_MEMBER_NOT_FOUND, "this hub has no such site");
	record = old ? json_deep_copy(old)
		     : json_pack("{sI s[]}", "cluster", cluster_of(&listed), "machines");
	if (json_object_set_new(record, "written-ms", json_integer(clock_system.wall_ms(NULL))))
		e = explain(ERR_NOMEM, problem);
	else if (!waiting->update.edit(waiting->update.context, record, problem))
		e = ERR_MALFORMED;
	else if ((e = record_storage_write(records->storage, waiting->site, record)))
		explain(e, problem);
	json_decref(record);
	return e;
}

static enum err start_write(struct site_records *records, const struct waiting_update *waiting,
			    char problem[PROBLEM_BYTES])
{
	if (!records->is_known)
		return problem_say(problem, ERR_TIMEOUT,
				   "the hub cannot use its etcd. Run `kedge status` at the hub");
	if (sync_daemon_is_elsewhere(records->hub->daemon))
		return problem_say(problem, ERR_STOPPED, PAIR_DUTY_ELSEWHERE);
	if (waiting->update.edit)
		return start_edit(records, waiting, problem);
	if (!is_obsolete(records, waiting->site))
		return ERR_KEY_NOT_FOUND;
	return record_storage_write(records->storage, waiting->site, NULL);
}

static void advance(struct site_records *records)
{
	if (records->state == RECORDS_IDLE && records->is_poll_due &&
	    !record_storage_poll(records->storage))
		records->state = RECORDS_POLLING;
	while (records->state == RECORDS_IDLE && !list_is_empty(&records->waiting)) {
		char problem[PROBLEM_BYTES] = "";

		if (start_write(records, first_of(records), problem))
			finish(records, first_of(records), problem);
		else
			records->state = RECORDS_WRITING;
	}
}

static void on_storage_done(void *context, enum err e)
{
	struct site_records *records = context;
	char problem[PROBLEM_BYTES];

	if (records->hub->daemon->is_stopping)
		return;
	if (records->state == RECORDS_POLLING) {
		records->is_known = !e;
		records->is_poll_due = false;
	} else if (e != ERR_AGAIN || ++first_of(records)->conflicts > CONFLICTS_MAX) {
		finish(records, first_of(records), e && explain(e, problem) ? problem : NULL);
	}
	records->state = RECORDS_IDLE;
	advance(records);
}

static bool enqueue(struct site_records *records, const char *site,
		    const struct site_record_update *update)
{
	struct waiting_update *waiting;
	unsigned count = 0;

	list_for_each (node, &records->waiting)
		count += !strcmp(container_of(node, struct waiting_update, node)->site, site);
	waiting = count < WAITING_PER_SITE_MAX ? calloc(1, sizeof(*waiting)) : NULL;
	if (!waiting)
		return false;
	snprintf(waiting->site, sizeof(waiting->site), "%s", site);
	waiting->update = *update;
	list_append(&records->waiting, &waiting->node);
	return true;
}

void site_records_update(struct sync_hub *hub, const char *site,
			 const struct site_record_update *update)
{
	if (!hub->records || strlen(site) > ENROL_NAME_BYTES_MAX)
		update->done(update->context, "this server has no such site");
	else if (hub->daemon->is_stopping)
		update->done(update->context, STOPPING);
	else if (!enqueue(hub->records, site, update))
		update->done(update->context, "the hub is busy with this site. Try again");
	else
		advance(hub->records);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static void delete_if_obsolete(void *context, const char *site)
{
	struct site_records *records = context;

	if (records->deletes < DELETES_PER_TICK && is_obsolete(records, site))
		records->deletes += enqueue(records, site, &(struct site_record_update){0});
}

void site_records_tick(struct site_records *records)
{
	if (!records)
		return;
	if (records->hub->daemon->options.mirrors && ++records->ticks % POLL_TICKS == 0)
		records->is_poll_due = true;
	if (!records->deletes)
		record_storage_visit(records->storage, delete_if_obsolete, records);
	advance(records);
}

enum err site_records_open(struct sync_hub *hub, char problem[PROBLEM_BYTES])
{
	struct site_records *records = calloc(1, sizeof(*records));
	enum err e;

	if (!records)
		return fault(ERR_NOMEM, "the records of sites");
	records->hub = hub;
	records->is_known = !hub->daemon->options.mirrors;
	records->is_poll_due = !records->is_known;
	list_init(&records->waiting);
	e = record_storage_open(hub->daemon, on_storage_done, records, &records->storage, problem);
	if (e)
		free(records);
	else
		hub->records = records;
	return e;
}

void site_records_stop(struct site_records *records)
{
	if (!records)
		return;
	list_for_each_safe (node, next, &records->waiting)
		finish(records, container_of(node, struct waiting_update, node), STOPPING);
}

void site_records_free(struct site_records *records)
{
	if (!records)
		return;
	record_storage_free(records->storage);
	free(records);
}
