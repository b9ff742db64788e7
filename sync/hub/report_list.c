/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/report_list.h"

#include "shim/base/clock.h"
#include "shim/output/machine_report.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define REQUEST_BYTES_MAX (MACHINE_REPORT_BYTES_MAX + 1024)
#define DAY_S INT64_C(86400)
#define MARGIN_S 600 /* for a reboot, and for the difference between the clocks of hubs */
#define SUPERSEDED_KEPT_MS (7 * DAY_S * MS_PER_SECOND)

static json_int_t number_of(const json_t *entry, const char *name)
{
	return MAX(json_integer_value(json_object_get(entry, name)), 0);
}

static bool is_superseded(const json_t *entry)
{
	return json_is_true(json_object_get(entry, "superseded"));
}

static json_t *entry_new(const json_t *report, json_int_t key, json_int_t received_ms,
			 bool superseded)
{
	json_t *entry = machine_report_clean(report);
	json_t *more =
		json_pack("{sI sI sI sI sb sb}", "places", number_of(report, "places"), "repeat-s",
			  MIN(number_of(report, "repeat-s"), DAY_S), "key", key, "received-ms",
			  received_ms, "superseded", superseded, "current", !superseded);

	if (json_object_update(entry, more)) {
		json_decref(entry);
		entry = NULL;
	}
	json_decref(more);
	return entry;
}

json_t *report_list_decode(struct bytes request, uint32_t key, int64_t now_ms)
{
	json_t *report, *entry;

	if (request.size > REQUEST_BYTES_MAX)
		return NULL;
	report = json_loadb((const char *)request.data, request.size, 0, NULL);
	entry = entry_new(report, key, now_ms, false);
	json_decref(report);
	return entry;
}

json_t *report_list_restore(const json_t *stored)
{
	json_t *list = json_array();

	for (size_t i = 0; i < MIN(json_array_size(stored), REPORT_LIST_MACHINES_MAX); i++) {
		const json_t *old = json_array_get(stored, i);

		json_array_append_new(list,
				      entry_new(old, number_of(old, "key"),
						number_of(old, "received-ms"), is_superseded(old)));
	}
	return list;
}

static int compare(const json_t *one, const json_t *other, const char *name)
{
	return strcmp(machine_report_text(one, name), machine_report_text(other, name));
}

/* Two members from one image can have the same ID, but not the same place. */
static bool is_same_machine(const json_t *one, const json_t *other)
{
	json_int_t places = number_of(one, "places"), other_places = number_of(other, "places");

	return !compare(one, other, "machine-id") &&
	       (!places || !other_places || (places & other_places));
}

/* Also removes old superseded entries.  Returns whether the machine had the same places before. */
static bool remove_previous(json_t *list, const json_t *entry)
{
	bool is_known = false;

	for (size_t i = json_array_size(list); i--;) {
		const json_t *old = json_array_get(list, i);
		int64_t age_ms = number_of(entry, "received-ms") - number_of(old, "received-ms");
		bool is_same = is_same_machine(old, entry);

		if (is_same)
			is_known = number_of(old, "places") == number_of(entry, "places");
		if (is_same || (is_superseded(old) && age_ms > SUPERSEDED_KEPT_MS))
			json_array_remove(list, i);
	}
	return is_known;
}

static bool is_less_relevant(const json_t *one, const json_t *other)
{
	if (is_superseded(one) != is_superseded(other))
		return is_superseded(one);
	return number_of(one, "received-ms") < number_of(other, "received-ms");
}

static void remove_least_relevant(json_t *list)
{
	size_t least = 0;

	for (size_t i = 1; i < json_array_size(list); i++)
		if (is_less_relevant(json_array_get(list, i), json_array_get(list, least)))
			least = i;
	json_array_remove(list, least);
}

static bool precedes(const json_t *one, const json_t *other)
{
	int order = compare(one, other, "machine");

	return (order ? order : compare(one, other, "machine-id")) < 0;
}

/* Only a machine that is new in its place supersedes others.  Two machines that both keep
 * reporting, such as a clone and its original, therefore do not hide each other. */
bool report_list_add(json_t *list, const json_t *entry)
{
	bool is_known = remove_previous(list, entry);
	size_t at = 0;

	for (size_t i = 0; !is_known && i < json_array_size(list); i++) {
		json_t *old = json_array_get(list, i);

		if (number_of(old, "places") & number_of(entry, "places") ||
		    number_of(old, "key") != number_of(entry, "key"))
			json_object_set_new(old, "superseded", json_true());
	}
	if (json_array_size(list) >= REPORT_LIST_MACHINES_MAX)
		remove_least_relevant(list);
	while (at < json_array_size(list) && precedes(json_array_get(list, at), entry))
		at++;
	return !json_array_insert_new(list, at, json_deep_copy(entry));
}

/* A report from the future is outdated too, because the hub's date was set back. */
void report_list_refresh(json_t *list, uint32_t key, int64_t now_ms)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		json_t *entry = json_array_get(list, i);
		int64_t age_s = llabs(now_ms - number_of(entry, "received-ms")) / MS_PER_SECOND;
		bool is_recent = age_s <= 2 * number_of(entry, "repeat-s") + MARGIN_S;
		bool has_valid_key = number_of(entry, "key") == key;

		json_object_set_new(
			entry, "current",
			json_boolean(is_recent && has_valid_key && !is_superseded(entry)));
	}
}

static bool reports(const json_t *entry, enum problem_id id)
{
	const json_t *findings = json_object_get(entry, "findings");

	for (size_t i = 0; i < json_array_size(findings); i++)
		if (problem_named(machine_report_text(json_array_get(findings, i), "alert")) == id)
			return json_is_true(json_object_get(entry, "current"));
	return false;
}

static bool misses_peer(const json_t *entry)
{
	return reports(entry, PROBLEM_PAIR_ALONE) || reports(entry, PROBLEM_PAIR_WAITS) ||
	       reports(entry, PROBLEM_PAIR_UNSURE);
}

/* A running machine whose server is missed reports the cause itself. */
bool report_list_is_unreachable(const json_t *list, const json_t *entry, int64_t away_ms)
{
	bool is_missed = number_of(entry, "received-ms") < away_ms;

	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *other = json_array_get(list, i);

		is_missed |= number_of(other, "received-ms") > number_of(entry, "received-ms") &&
			     misses_peer(other);
	}
	return is_missed && !is_superseded(entry) && !misses_peer(entry) &&
	       !reports(entry, PROBLEM_SERVER_DOWN);
}
