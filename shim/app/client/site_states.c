/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/client/site_states.h"

#include "shim/app/client/hub_client.h"
#include "shim/base/clock.h"
#include "shim/base/problem.h"
#include "sync/enrol/list.h"
#include "sync/etcd/keys.h"
#include "sync/hub/etcd/hub_membership.h"
#include "sync/hub/etcd/list_value.h"
#include "sync/hub/etcd/pause_table.h"
#include "sync/hub/etcd/reported_site.h"
#include "sync/object/object_json.h"

#define HUB_SITE_OBJECTS "/registry/" SITE_CARDS

static enum err out_of_memory(char *problem)
{
	return problem_say(problem, fault(ERR_NOMEM, "the states of sites"), "out of memory");
}

/* --- a hub with its own database -------------------------------------------------------------- */

/* A value that is not text is skipped: the hub replaces it with its next write. */
static enum err take_object(void *states, const struct kv *kv, char *problem)
{
	struct bytes name = bytes_of(kv->key.data + strlen(HUB_SITE_OBJECTS),
				     kv->key.size - strlen(HUB_SITE_OBJECTS));
	char why[ENROL_PROBLEM_BYTES];
	json_t *text = site_name_is_valid(name, why)
			       ? json_stringn((const char *)kv->value.data, kv->value.size)
			       : NULL;

	if (text && json_object_setn_new(states, (const char *)name.data, name.size, text))
		return out_of_memory(problem);
	return ERR_OK;
}

/* --- hubs on an etcd -------------------------------------------------------------------------- */

struct hub_reports {
	json_t *rows; /* by site */
	json_t *pauses;
	bool are_incomplete;
};

/* Two hubs report a site that has just moved.  The hub that it is connected to is right. */
static enum err take_report(void *context, const struct kv *kv, char *problem)
{
	struct hub_reports *reports = context;
	json_t *report = json_loadb((const char *)kv->value.data, kv->value.size, 0, NULL);
	const json_t *rows = json_object_get(report, "sites");
	enum err e = ERR_OK;

	reports->are_incomplete |= !rows || json_object_get(report, "sites-omitted");
	for (size_t i = 0; !e && i < json_array_size(rows); i++) {
		json_t *row = json_array_get(rows, i);
		const char *name = json_string_value(json_object_get(row, "site"));

		if (name &&
		    (!json_object_get(reports->rows, name) ||
		     object_json_is(row, "state", "linked")) &&
		    json_object_set(reports->rows, name, row))
			e = out_of_memory(problem);
	}
	json_decref(report);
	return e;
}

/* While a site is in sync, that time is now.  Rounding avoids a write in every round. */
static void round_last_sync(struct site_card *card)
{
	if (card->state != CARD_IN_SYNC)
		return;
	card->last_sync_ms -= card->last_sync_ms % CARD_REFRESH_MS;
	if (card->last_sync_ms < card->linked_since_ms)
		card->last_sync_ms = card->linked_since_ms;
}

static enum err add_site(const struct enrol_site *site, const struct hub_reports *reports,
			 json_t *states, char *problem)
{
	const struct kube_birth birth = {.now_ms = clock_system.wall_ms(clock_system.context)};
	const json_t *row = json_object_get(reports->rows, site->name);
	struct buffer value = BUFFER_INIT(KUBE_OBJECT_BYTES_MAX);
	struct reported_card reported = {0};
	bool ok;

	reported_card_make(&reported, site, row, row || !reports->are_incomplete,
			   pause_table_has(reports->pauses, site->name));
	reported.card.name = site->name;
	reported.card.namespaces = reported.namespaces;
	round_last_sync(&reported.card);
	ok = !site_card_write(&reported.card, &birth, bytes_of(NULL, 0), &value) &&
	     !json_object_set_new(
		     states, site->name,
		     json_stringn((const char *)buffer_bytes(&value).data, value.size));
	buffer_fini(&value);
	return ok ? ERR_OK : out_of_memory(problem);
}

static enum err add_sites(struct etcd_client *etcd, const struct site_list *list, json_t *states,
			  char *problem)
{
	struct hub_reports reports = {.rows = json_object(), .pauses = json_object()};
	const struct keys_taker taker = {.key = take_report, .context = &reports};
	enum err e = reports.rows && reports.pauses ? ERR_OK : out_of_memory(problem);

	if (!e)
		e = pause_table_pull(reports.pauses, etcd, problem);
	if (!e)
		e = keys_read(etcd, HUB_MEMBERSHIP_LIVE, 0, &taker, problem);
	for (size_t i = 0; !e && i < list->count; i++)
		if (list->sites[i].profile == PROFILE_TWIN && list->sites[i].state != SITE_REMOVED)
			e = add_site(&list->sites[i], &reports, states, problem);
	json_decref(reports.rows);
	json_decref(reports.pauses);
	return e;
}

enum err site_states_read(struct etcd_client *etcd, json_t *states,
			  char problem[STORE_PROBLEM_BYTES])
{
	const struct keys_taker taker = {.key = take_object, .context = states};
	struct buffer text = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	struct site_list list = {0};
	int64_t revision = 0;
	enum err e = list_value_place(etcd).read(etcd, &text, &revision, problem);

	if (!e && !revision)
		e = keys_read(etcd, HUB_SITE_OBJECTS, 0, &taker, problem);
	else if (!e && !(e = list_parse(buffer_bytes(&text), &list, problem)))
		e = add_sites(etcd, &list, states, problem);
	list_fini(&list);
	buffer_fini(&text);
	return e;
}
