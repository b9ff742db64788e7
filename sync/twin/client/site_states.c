/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/client/site_states.h"

#include "api/proto/rpc.pb-c.h"
#include "api/reader.h"
#include "shim/base/clock.h"
#include "shim/base/problem.h"
#include "sync/core/object/object_json.h"
#include "sync/enrol/list.h"
#include "sync/etcd/keys.h"
#include "sync/hub/etcd/hub_membership.h"
#include "sync/hub/etcd/list_value.h"
#include "sync/hub/etcd/pause_table.h"
#include "sync/hub/etcd/reported_site.h"
#include "sync/twin/client/hub_client.h"

#include <stdlib.h>

#define HUB_SITE_OBJECTS "/registry/" SITE_CARDS

static enum err out_of_memory(char *problem)
{
	return problem_say(problem, fault(ERR_NOMEM, "the states of sites"), "out of memory");
}

/* --- a hub with its own database -------------------------------------------------------------- */

struct stored_sites {
	json_t *states;
	json_t *reported; /* has a member for each site whose object the server keeps up to date */
};

/* See shim/rpc/reported_sites.c.  Any message without fields serves as the request. */
static enum err read_reported(struct etcd_client *etcd, struct stored_sites *sites, char *problem)
{
	const Etcdserverpb__StatusRequest empty = ETCDSERVERPB__STATUS_REQUEST__INIT;
	struct bytes answer = {.size = 0};
	enum status status =
		etcd_call(etcd, "/kedge.Hub/ReportedSites", &empty.base, &answer, problem);
	struct reader reader = reader_of(answer);
	struct field name;

	if (status && status != STATUS_UNIMPLEMENTED) /* An etcd lacks this call. */
		return ERR_TIMEOUT;
	while (reader_next(&reader, &name))
		if (name.number == 2 && name.type == FIELD_BYTES &&
		    json_object_setn_new_nocheck(sites->reported, (const char *)name.bytes.data,
						 name.bytes.size, json_true()))
			return out_of_memory(problem);
	return ERR_OK;
}

static bool needs_confirmation(const json_t *object)
{
	return object_json_is(object, "status.state", card_states[CARD_IN_SYNC]) ||
	       object_json_is(object, "status.state", card_states[CARD_CATCHING_UP]);
}

/* Rewrites the text of an object that the server has not confirmed.  False: no memory. */
static bool withdraw_state(json_t *text)
{
	json_t *object = json_loads(json_string_value(text), 0, NULL);
	char *changed = NULL;
	bool ok = !needs_confirmation(object);

	if (!ok && site_card_set_unknown(json_object_get(object, "status"),
					 clock_system.wall_ms(clock_system.context))) {
		changed = json_dumps(object, JSON_COMPACT);
		ok = !json_string_set(text, changed);
	}
	free(changed);
	json_decref(object);
	return ok;
}

/* A value that is not text is skipped: the hub replaces it with its next write. */
static enum err take_object(void *context, const struct kv *kv, char *problem)
{
	const struct stored_sites *sites = context;
	const char *name = (const char *)kv->key.data + strlen(HUB_SITE_OBJECTS);
	size_t name_size = kv->key.size - strlen(HUB_SITE_OBJECTS);
	char why[ENROL_PROBLEM_BYTES];
	json_t *text = site_name_is_valid(bytes_of(name, name_size), why)
			       ? json_stringn((const char *)kv->value.data, kv->value.size)
			       : NULL;

	if (!text)
		return ERR_OK;
	if (json_object_setn_new(sites->states, name, name_size, text) ||
	    (!json_object_getn(sites->reported, name, name_size) && !withdraw_state(text)))
		return out_of_memory(problem);
	return ERR_OK;
}

/* The names are read first, so each confirmed object is at least as new as its confirmation. */
static enum err add_stored_sites(struct etcd_client *etcd, json_t *states, char *problem)
{
	struct stored_sites sites = {.states = states, .reported = json_object()};
	const struct keys_taker taker = {.key = take_object, .context = &sites};
	enum err e = read_reported(etcd, &sites, problem);

	if (!e)
		e = keys_read(etcd, HUB_SITE_OBJECTS, 0, &taker, problem);
	json_decref(sites.reported);
	return e;
}

/* --- hubs on an etcd -------------------------------------------------------------------------- */

struct hub_reports {
	json_t *rows; /* by site */
	json_t *pauses;
	bool are_incomplete;
	bool are_restored; /* from a snapshot, which also restores their leases */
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
	bool is_known = reports->are_restored ? site->state == SITE_INVITED
					      : row || !reports->are_incomplete;
	bool ok;

	reported_card_make(&reported, site, row, is_known,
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
		e = restore_is_copy(etcd, &reports.are_restored, problem);
	if (!e && !reports.are_restored)
		e = keys_read(etcd, HUB_MEMBERSHIP_LIVE, 0, &taker, problem);
	for (size_t i = 0; !e && i < list->count; i++)
		if (!list->sites[i].is_shared && list->sites[i].state != SITE_REMOVED)
			e = add_site(&list->sites[i], &reports, states, problem);
	json_decref(reports.rows);
	json_decref(reports.pauses);
	return e;
}

enum err site_states_read(struct etcd_client *etcd, json_t *states,
			  char problem[STORE_PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	struct site_list list = {0};
	int64_t revision = 0;
	enum err e = list_value_place(etcd).read(etcd, &text, &revision, problem);

	if (!e && !revision)
		e = add_stored_sites(etcd, states, problem);
	else if (!e && !(e = list_parse(buffer_bytes(&text), &list, problem)))
		e = add_sites(etcd, &list, states, problem);
	list_fini(&list);
	buffer_fini(&text);
	return e;
}
