/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/records/lineage.h"

#include "sync/fleet/mistakes.h"

#define ORIGIN 1 /* precedes the first release; a receipt with the sequence 0 is a new site's */

/* The stored list lacks the newest release, which the caller has set. */
static void read_releases(const json_t *record, int64_t releases[LINEAGE_MAX])
{
	const json_t *list = json_object_get(record, "releases");

	for (size_t i = 1; i < LINEAGE_MAX; i++) {
		int64_t earlier = json_integer_value(json_array_get(list, i - 1));

		if (earlier <= 0 || earlier >= releases[i - 1])
			break;
		releases[i] = earlier;
	}
}

void lineage_read(const json_t *record, int64_t sequence, struct fleet_lineage *ret_lineage)
{
	const json_t *recovery = json_object_get(record, "recovery");
	struct recovery_decision *decision = &ret_lineage->decision;

	/* A record from 0.5.0 has no list, so all before its last release counts as known. */
	*ret_lineage = (struct fleet_lineage){.releases = {sequence}};
	/* A record with a damaged sequence cannot tell which releases it has made. */
	if (sequence <= 0 && object_json_text(record, "current")[0])
		ret_lineage->releases[0] = INT64_MAX;
	else
		read_releases(record, ret_lineage->releases);
	ret_lineage->held = object_json_integer(record, "held");
	decision->time_ms = object_json_integer(recovery, "timeMs");
	decision->releases[0] = decision->sequence = object_json_integer(recovery, "sequence");
	decision->skips_from = object_json_integer(recovery, "skipHooksFrom");
	decision->has_restarted = json_is_true(json_object_get(recovery, "restarted"));
	TEXT_SET(decision->revision, object_json_text(recovery, "revision"));
	read_releases(recovery, decision->releases);
}

static bool write_releases(const int64_t releases[LINEAGE_MAX], json_t *record)
{
	json_t *list = releases[1] ? json_array() : NULL;
	int failed = 0;

	for (size_t i = 1; i < LINEAGE_MAX && releases[i]; i++)
		failed |= json_array_append_new(list, json_integer(releases[i]));
	if (list)
		failed |= json_object_set_new(record, "releases", list);
	return !failed;
}

bool lineage_write(const struct fleet_lineage *lineage, json_t *record)
{
	const struct recovery_decision *decision = &lineage->decision;
	json_t *recovery;

	if (!write_releases(lineage->releases, record) ||
	    (lineage->held && json_object_set_new(record, "held", json_integer(lineage->held))))
		return false;
	if (!decision->time_ms)
		return true;
	recovery =
		json_pack("{sI ss sI sI so*}", "timeMs", (json_int_t)decision->time_ms, "revision",
			  decision->revision, "sequence", (json_int_t)decision->sequence,
			  "skipHooksFrom", (json_int_t)decision->skips_from, "restarted",
			  decision->has_restarted ? json_true() : NULL);
	return !json_object_set_new(record, "recovery", recovery) &&
	       write_releases(decision->releases, recovery);
}

void lineage_add(struct fleet_lineage *lineage, int64_t sequence)
{
	int64_t *releases = lineage->releases;

	if (!releases[0])
		releases[0] = ORIGIN;
	if (releases[0] < sequence)
		memmove(releases + 1, releases, (LINEAGE_MAX - 1) * sizeof(*releases));
	releases[0] = sequence;
}

static int64_t newest_up_to(const int64_t releases[LINEAGE_MAX], int64_t sequence)
{
	for (size_t i = 0; i < LINEAGE_MAX; i++)
		if (releases[i] <= sequence)
			return releases[i];
	return 0;
}

int64_t lineage_known_at(const struct fleet_lineage *lineage, int64_t sequence)
{
	int64_t known = newest_up_to(lineage->releases, sequence);

	if (!known && sequence < lineage->decision.time_ms)
		known = newest_up_to(lineage->decision.releases, sequence);
	if (known)
		return known;
	return lineage->releases[0] && sequence > ORIGIN ? sequence : ORIGIN;
}

int64_t lineage_reach_of(const struct receipt *receipt)
{
	const int64_t others[] = {receipt->hook_sequence, receipt->notes.finishing,
				  receipt->recovering};
	int64_t reach = receipt->sequence;

	for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
		reach = others[i] > reach ? others[i] : reach;
	return reach;
}

bool lineage_is_ahead(const struct fleet_lineage *lineage, const struct receipt *receipt)
{
	int64_t reach = lineage_reach_of(receipt);

	if (fleet_mistake(NO_LINEAGE) || (!receipt->revision[0] && !receipt->applying[0]))
		return false;
	return reach > lineage_known_at(lineage, fleet_mistake(NEWEST_ONLY) ? INT64_MAX : reach);
}

bool lineage_needs_restart(const struct fleet_lineage *lineage, const struct receipt *receipt)
{
	return receipt->recovering && receipt->recovering <= lineage->decision.sequence &&
	       !lineage->decision.has_restarted && !fleet_mistake(NO_RESTART);
}
