/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/restore_watch.h"

#include "shim/base/log.h"
#include "shim/base/problem.h"
#include "sync/enrol/recovery.h"
#include "sync/enrol/text.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/kv.h"
#include "sync/etcd/txn.h"
#include "sync/fleet/restore_hold.h"
#include "sync/host/dates.h"
#include "sync/hub/etcd/list_value.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define BUMP_REVISIONS_MIN 100000000 /* a tenth of the bump that Kubernetes needs */
#define UPKEEP_MS 500 /* less than the time between two polls; joins read the list more often */
#define ROLLOUTS_BYTES_MAX (256 * 1024 * 1024) /* a record has a few KiB */
#define MARKER_BYTES 160
#define TRIES_MAX 4 /* while other hubs write the key */

/* The contents of the key, and the state of etcd when the key was read. */
struct epoch_marker {
	int64_t epoch; /* 0: there is no key, or it cannot be read */
	uint64_t cluster;
	int64_t noticed_s;
	int64_t quarantine_until_s;
	int64_t version;
	int64_t mod_revision;
	int64_t etcd_revision;
	uint64_t etcd_cluster;
};

/* --- the key ---------------------------------------------------------------------------------- */

/* Lines "name: number"; a later release may add others. */
static void parse_marker(struct bytes text, struct epoch_marker *marker)
{
	struct bytes line, name, value;
	char number[24];

	while (line_next(&text, &line)) {
		if (!line_split(line, &name, &value) || !take_text(value, number, sizeof(number)))
			continue;
		if (bytes_equal(name, BYTES_LITERAL("epoch")))
			marker->epoch = strtoll(number, NULL, 10);
		else if (bytes_equal(name, BYTES_LITERAL("cluster")))
			marker->cluster = strtoull(number, NULL, 16);
		else if (bytes_equal(name, BYTES_LITERAL("restore-noticed")))
			marker->noticed_s = strtoll(number, NULL, 10);
		else if (bytes_equal(name, BYTES_LITERAL("quarantine-until")))
			marker->quarantine_until_s = strtoll(number, NULL, 10);
	}
}

static enum err read_marker(struct etcd_client *client, struct epoch_marker *ret_marker,
			    char *problem)
{
	const struct range_op op = {.key = BYTES_LITERAL(RESTORE_KEY), .limit = 1};
	struct etcd_page page = {.capacity = 0};
	enum status status = etcd_range(client, &op, &page, problem);

	*ret_marker = (struct epoch_marker){.etcd_revision = page.result.revision,
					    .etcd_cluster = page.cluster};
	if (status == STATUS_OK && page.result.kv_count) {
		ret_marker->mod_revision = page.result.kvs[0].mod_revision;
		ret_marker->version = page.result.kvs[0].version;
		parse_marker(page.result.kvs[0].value, ret_marker);
	}
	etcd_page_fini(&page);
	return status == STATUS_OK ? ERR_OK : ERR_TIMEOUT;
}

static bool is_other_cluster(const struct epoch_marker *marker)
{
	return marker->epoch && marker->cluster != marker->etcd_cluster;
}

enum err restore_is_copy(struct etcd_client *client, bool *ret_is_copy,
			 char problem[STORE_PROBLEM_BYTES])
{
	struct epoch_marker marker;
	enum err e = read_marker(client, &marker, problem);

	if (!e)
		*ret_is_copy = is_other_cluster(&marker);
	return e;
}

static struct bytes print_marker(const struct epoch_marker *marker, char text[MARKER_BYTES])
{
	snprintf(text, MARKER_BYTES,
		 "epoch: %" PRId64 "\ncluster: %" PRIx64 "\nrestore-noticed: %" PRId64
		 "\nquarantine-until: %" PRId64 "\n",
		 marker->epoch, marker->cluster, marker->noticed_s, marker->quarantine_until_s);
	return bytes_of_string(text);
}

/* AGAIN: another hub has written the key since it was read. */
static enum err write_marker(struct etcd_client *client, struct epoch_marker *marker, char *problem)
{
	char text[MARKER_BYTES];
	enum err e = keys_swap(client, BYTES_LITERAL(RESTORE_KEY), print_marker(marker, text),
			       &marker->mod_revision, problem);

	marker->version += !e;
	return e;
}

/* --- detection -------------------------------------------------------------------------------- */

/* Returns the evidence of a restore that every client of the etcd can see, or NULL. */
static const char *find_public_sign(const struct epoch_marker *marker)
{
	if (marker->epoch && marker->etcd_revision - marker->mod_revision >= BUMP_REVISIONS_MIN)
		return "the revision of the etcd has jumped";
	if (!is_other_cluster(marker))
		return NULL;
	return marker->cluster ? "the cluster id of the etcd has changed"
			       : "a hub or a fleet controller has seen newer data in the etcd";
}

static bool is_before(const struct epoch_marker *marker, struct restore_position position)
{
	return marker->epoch < position.epoch ||
	       (marker->epoch == position.epoch && marker->version < position.version);
}

/* Returns the evidence of a restore, or NULL if there is none or another hub has already noticed
 * it. */
static const char *find_restore(const struct epoch_marker *marker,
				const struct enrol_memory *memory, int64_t list_revision)
{
	bool is_noticed = memory->epoch && marker->epoch > memory->epoch;
	const char *sign = find_public_sign(marker);

	if (sign)
		return sign;
	if (memory->epoch &&
	    is_before(marker, (struct restore_position){memory->epoch, memory->version}))
		return "this hub has seen newer data in the etcd";
	if (!is_noticed && list_revision < memory->revision)
		return "the etcd has an older list of sites than this hub";
	return NULL;
}

static enum err make_public(struct etcd_client *client, struct epoch_marker *marker, char *problem)
{
	if (!marker->epoch || find_public_sign(marker))
		return ERR_OK;
	marker->cluster = 0;
	return write_marker(client, marker, problem);
}

enum err restore_check(struct etcd_client *client, struct restore_position *position,
		       char problem[STORE_PROBLEM_BYTES])
{
	int64_t known_epoch = position->epoch;
	struct epoch_marker marker;
	enum err e = read_marker(client, &marker, problem);

	if (e || !marker.epoch)
		return e;
	if (find_public_sign(&marker) || is_before(&marker, *position)) {
		/* The next epoch may be below the known one, if a hub has a wrong clock. */
		if (!make_public(client, &marker, problem))
			*position = (struct restore_position){0};
		return problem_say(problem, ERR_AGAIN,
				   "etcd was restored from a snapshot, and no hub has made it safe "
				   "yet. Start a hub, or check its log");
	}
	*position = (struct restore_position){marker.epoch, marker.version};
	if (marker.epoch == known_epoch)
		return ERR_OK;
	return problem_say(problem, ERR_OVERTAKEN, "etcd is being checked for a restore");
}

/* --- making a restored etcd safe -------------------------------------------------------------- */

static enum err read_rollouts(struct etcd_client *client, struct arena *arena,
			      struct range_result ret_results[HOLD_RANGES], char *problem)
{
	struct bytes answer;

	if (etcd_txn_ranges(client, restore_hold_ranges, HOLD_RANGES, &answer, problem) !=
	    STATUS_OK)
		return ERR_TIMEOUT;
	if (arena_copy(arena, answer, &answer) &&
	    etcd_txn_results(answer, HOLD_RANGES, arena, ret_results))
		return ERR_OK;
	return problem_say(problem, ERR_TIMEOUT,
			   "cannot read the rollouts: the answer is malformed, or too large");
}

/* `ends` has the ends of the deleted ranges. */
static enum err commit(struct etcd_client *client, const struct etcd_txn *txn,
		       const struct bytes *ends, char *problem)
{
	struct etcd_txn_answer answer;

	if (etcd_txn_delete_ranges(client, txn, ends, &answer, problem) != STATUS_OK)
		return ERR_TIMEOUT;
	return answer.is_done ? ERR_OK
			      : problem_say(problem, ERR_AGAIN,
					    "cannot make the restored etcd safe: another client is "
					    "changing the same keys");
}

/* The first condition keeps a slow hub from repeating a hold that an operator has ended. */
static enum err hold_rollout(struct etcd_client *client, const struct epoch_marker *marker,
			     const struct kv *record, char *problem)
{
	const struct etcd_condition conditions[] = {
		{.key = BYTES_LITERAL(RESTORE_KEY), .mod_revision = marker->mod_revision},
		{.key = record->key, .mod_revision = record->mod_revision}};
	struct buffer held = BUFFER_INIT(ROLLOUTS_BYTES_MAX);
	struct kv put = {.key = record->key};
	const struct etcd_txn txn = {
		.conditions = conditions, .condition_count = 2, .puts = &put, .put_count = 1};
	enum err e = restore_hold_rollout(record->value, &held);

	put.value = buffer_bytes(&held);
	if (e)
		problem_say(problem, e, "out of memory");
	else if (held.size)
		e = commit(client, &txn, NULL, problem);
	buffer_fini(&held);
	return e;
}

static enum err hold_rollouts(struct etcd_client *client, const struct epoch_marker *marker,
			      char *problem)
{
	struct range_result results[HOLD_RANGES] = {0};
	struct arena arena;
	enum err e;

	arena_init(&arena, ROLLOUTS_BYTES_MAX);
	e = read_rollouts(client, &arena, results, problem);
	for (size_t i = 0; !e && i < results[HOLD_ROLLOUTS].kv_count; i++)
		e = hold_rollout(client, marker, &results[HOLD_ROLLOUTS].kvs[i], problem);
	arena_fini(&arena);
	return e;
}

/* A pair without an entry gets no vote until its leader has registered it again. */
static enum err write_marker_without_votes(struct etcd_client *client, struct epoch_marker *marker,
					   char *problem)
{
	char text[MARKER_BYTES];
	const struct bytes votes = BYTES_LITERAL(RESTORE_VOTES "/");
	const struct bytes end = BYTES_LITERAL(RESTORE_VOTES "0");
	const struct kv put = {.key = BYTES_LITERAL(RESTORE_KEY),
			       .value = print_marker(marker, text)};
	const struct etcd_condition unchanged = {.key = put.key,
						 .mod_revision = marker->mod_revision};
	const struct etcd_txn txn = {.conditions = &unchanged,
				     .condition_count = 1,
				     .puts = &put,
				     .put_count = 1,
				     .deletes = &votes,
				     .delete_count = 1};

	marker->version++;
	return commit(client, &txn, &end, problem);
}

/* Above every epoch that a hub may remember, also one that the snapshot lacks. */
static void begin_epoch(struct epoch_marker *marker, const struct enrol_memory *memory)
{
	int64_t last = marker->epoch > memory->epoch ? marker->epoch : memory->epoch;
	int64_t now_ms = daemon_wall_ms();

	marker->epoch = now_ms > last ? now_ms : last + 1;
	marker->cluster = marker->etcd_cluster;
}

static enum err note_restore(struct restore_watch *watch, struct epoch_marker *marker,
			     const struct enrol_memory *memory, const char *sign, char *problem)
{
	int64_t now_s = daemon_wall_s();
	enum err e = make_public(watch->client, marker, problem);

	if (!e)
		e = hold_rollouts(watch->client, marker, problem);
	if (e)
		return e;
	begin_epoch(marker, memory);
	marker->noticed_s = now_s > 0 ? now_s : 1;
	marker->quarantine_until_s = memory->revision ? 0 : now_s + RESTORE_QUARANTINE_S;
	e = write_marker_without_votes(watch->client, marker, problem);
	if (!e)
		log_error("hub: the etcd was restored from a snapshot, so sites that were removed"
			  " since may be admitted again. Check `kedge site list`, repeat those"
			  " removals, then run `kedge site confirm-restore`. Placements are on hold"
			  " until `kedge fleet recover --yes`",
			  LOG_STRING("noticed_by", sign));
	return e;
}

/* --- each poll -------------------------------------------------------------------------------- */

/* A full etcd refuses the write, and its list can be used all the same. */
static void refresh_marker(struct restore_watch *watch, struct epoch_marker *marker,
			   const struct enrol_memory *memory)
{
	char problem[STORE_PROBLEM_BYTES];
	struct epoch_marker next = *marker;

	if (marker->epoch && marker->etcd_revision == marker->mod_revision)
		return;
	if (!marker->epoch)
		begin_epoch(&next, memory);
	if (!write_marker(watch->client, &next, problem))
		*marker = next;
}

static void count_held(struct restore_watch *watch, int64_t epoch)
{
	struct range_result results[HOLD_RANGES];
	char problem[STORE_PROBLEM_BYTES];
	struct arena arena;

	if (watch->released_epoch == epoch)
		return;
	arena_init(&arena, ROLLOUTS_BYTES_MAX);
	if (!read_rollouts(watch->client, &arena, results, problem)) {
		watch->state.held_placements = restore_hold_count(results);
		watch->released_epoch = watch->state.held_placements ? 0 : epoch;
	}
	arena_fini(&arena);
}

static enum err check(struct restore_watch *watch, const struct enrol_memory *memory,
		      int64_t list_revision, char *problem)
{
	bool is_due = daemon_now_ms() >= watch->upkeep_ms;
	struct epoch_marker marker;
	const char *sign;
	enum err e = read_marker(watch->client, &marker, problem);

	if (e)
		return e;
	sign = find_restore(&marker, memory, list_revision);
	if (sign)
		e = note_restore(watch, &marker, memory, sign, problem);
	else if (is_due || !marker.epoch)
		refresh_marker(watch, &marker, memory);
	if (!e && marker.epoch != memory->epoch)
		e = enrol_hub_enter_epoch(watch->hub, marker.epoch,
					  sign || memory->epoch || marker.noticed_s, problem);
	if (e)
		return e;
	if (marker.epoch != memory->epoch || marker.version > memory->version)
		enrol_hub_advance_epoch(watch->hub, marker.epoch, marker.version);
	watch->state.noticed_s = marker.noticed_s;
	watch->state.quarantine_until_s = marker.quarantine_until_s;
	watch->state.position = (struct restore_position){marker.epoch, marker.version};
	if (is_due) {
		count_held(watch, marker.epoch);
		watch->upkeep_ms = daemon_now_ms() + UPKEEP_MS;
	}
	return ERR_OK;
}

/* --- reading and writing the list ------------------------------------------------------------- */

/* The remembered revision is read first, so that a newer list that a join has written is not taken
 * as evidence.  The key is read last, because a hub begins an epoch before it changes a restored
 * list. */
static enum err read_list(void *context, struct buffer *text, int64_t *ret_revision,
			  char problem[ENROL_PROBLEM_BYTES])
{
	struct restore_watch *watch = context;
	const struct enrol_place place = list_value_place(watch->client);
	struct enrol_memory memory;
	enum err e = enrol_hub_memory(watch->hub, &memory, problem);

	if (!e)
		e = place.read(place.context, text, ret_revision, problem);
	if (e)
		return e;
	e = ERR_AGAIN;
	for (int i = 0; e == ERR_AGAIN && i < TRIES_MAX; i++)
		e = check(watch, &memory, *ret_revision, problem);
	return e == ERR_AGAIN ? ERR_TIMEOUT : e;
}

static enum err write_list(void *context, struct bytes text, int64_t *revision,
			   char problem[ENROL_PROBLEM_BYTES])
{
	const struct restore_watch *watch = context;
	const struct enrol_place place = list_value_place(watch->client);

	return place.write(place.context, text, revision, problem);
}

struct enrol_place restore_watch_place(struct restore_watch *watch)
{
	return (struct enrol_place){.read = read_list, .write = write_list, .context = watch};
}

static enum err confirm(struct restore_watch *watch, bool *ret_was_open, char *problem)
{
	struct epoch_marker marker;
	enum err e = read_marker(watch->client, &marker, problem);

	*ret_was_open = !e && marker.noticed_s;
	if (!*ret_was_open)
		return e;
	marker.noticed_s = marker.quarantine_until_s = 0;
	e = write_marker(watch->client, &marker, problem);
	if (!e)
		watch->state.noticed_s = watch->state.quarantine_until_s = 0;
	return e;
}

enum err restore_watch_confirm(struct restore_watch *watch, bool *ret_was_open,
			       char problem[STORE_PROBLEM_BYTES])
{
	enum err e = ERR_AGAIN;

	for (int i = 0; e == ERR_AGAIN && i < TRIES_MAX; i++)
		e = confirm(watch, ret_was_open, problem);
	return e;
}

/* The clock of the hub that noticed may be far ahead of this one. */
bool restore_is_quarantine(const struct restore_state *state, int64_t now_s)
{
	return now_s < state->quarantine_until_s &&
	       state->quarantine_until_s - now_s <= 2 * RESTORE_QUARANTINE_S;
}
