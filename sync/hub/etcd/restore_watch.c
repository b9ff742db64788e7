/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/restore_watch.h"

#include "shim/base/log.h"
#include "shim/base/problem.h"
#include "sync/enrol/recovery.h"
#include "sync/enrol/text.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/kv.h"
#include "sync/host/dates.h"
#include "sync/hub/etcd/list_value.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define BUMP_REVISIONS_MIN 100000000 /* a tenth of the bump that Kubernetes needs */
#define REFRESH_REVISIONS 100000
#define TRIES_MAX 4 /* while other hubs write the key */

/* The contents of the key, and the state of etcd when the key was read. */
struct epoch_marker {
	int64_t epoch; /* 0: there is no key, or it cannot be read */
	uint64_t cluster;
	struct restore_state state;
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
			marker->state.noticed_s = strtoll(number, NULL, 10);
		else if (bytes_equal(name, BYTES_LITERAL("quarantine-until")))
			marker->state.quarantine_until_s = strtoll(number, NULL, 10);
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

/* AGAIN: another hub has written the key since it was read. */
static enum err write_marker(struct etcd_client *client, const struct epoch_marker *marker,
			     char *problem)
{
	int64_t revision = marker->mod_revision;
	char text[160];

	snprintf(text, sizeof(text),
		 "epoch: %" PRId64 "\ncluster: %" PRIx64 "\nrestore-noticed: %" PRId64
		 "\nquarantine-until: %" PRId64 "\n",
		 marker->epoch, marker->etcd_cluster, marker->state.noticed_s,
		 marker->state.quarantine_until_s);
	return keys_swap(client, BYTES_LITERAL(RESTORE_KEY), bytes_of_string(text), &revision,
			 problem);
}

/* --- detection -------------------------------------------------------------------------------- */

/* Returns the evidence of a restore, or NULL if there is none or another hub has already noticed
 * it. */
static const char *find_restore(const struct epoch_marker *marker,
				const struct enrol_memory *memory, int64_t list_revision)
{
	bool is_noticed = memory->epoch && marker->epoch > memory->epoch;

	if (marker->epoch && marker->etcd_revision - marker->mod_revision >= BUMP_REVISIONS_MIN)
		return "the revision of the etcd has jumped";
	if (is_other_cluster(marker))
		return "the cluster id of the etcd has changed";
	if (marker->epoch < memory->epoch || (!is_noticed && list_revision < memory->revision))
		return "the etcd has an older list of sites than this hub";
	return NULL;
}

/* Above every epoch that a hub may remember, also one that the snapshot lacks. */
static void begin_epoch(struct epoch_marker *marker, const struct enrol_memory *memory)
{
	int64_t last = marker->epoch > memory->epoch ? marker->epoch : memory->epoch;
	int64_t now_ms = daemon_wall_ms();

	marker->epoch = now_ms > last ? now_ms : last + 1;
}

static enum err note_restore(struct restore_watch *watch, struct epoch_marker *marker,
			     const struct enrol_memory *memory, const char *sign, char *problem)
{
	int64_t now_s = daemon_wall_s();
	enum err e;

	begin_epoch(marker, memory);
	marker->state.noticed_s = now_s > 0 ? now_s : 1;
	marker->state.quarantine_until_s = memory->revision ? 0 : now_s + RESTORE_QUARANTINE_S;
	e = write_marker(watch->client, marker, problem);
	if (!e)
		log_error("hub: the etcd was restored from a snapshot, so sites that were removed"
			  " since may be admitted again. Check `kedge site list`, repeat those"
			  " removals, then run `kedge site confirm-restore`",
			  LOG_STRING("noticed_by", sign));
	return e;
}

/* A full etcd refuses the write, and its list can be used all the same. */
static void refresh_marker(struct restore_watch *watch, struct epoch_marker *marker,
			   const struct enrol_memory *memory)
{
	char problem[STORE_PROBLEM_BYTES];
	struct epoch_marker next = *marker;

	if (marker->epoch && marker->etcd_revision - marker->mod_revision < REFRESH_REVISIONS)
		return;
	if (!marker->epoch)
		begin_epoch(&next, memory);
	if (!write_marker(watch->client, &next, problem))
		*marker = next;
}

static enum err check(struct restore_watch *watch, const struct enrol_memory *memory,
		      int64_t list_revision, char *problem)
{
	struct epoch_marker marker;
	const char *sign;
	enum err e = read_marker(watch->client, &marker, problem);

	if (e)
		return e;
	sign = find_restore(&marker, memory, list_revision);
	if (sign)
		e = note_restore(watch, &marker, memory, sign, problem);
	else
		refresh_marker(watch, &marker, memory);
	if (!e && marker.epoch != memory->epoch)
		e = enrol_hub_enter_epoch(watch->hub, marker.epoch,
					  sign || memory->epoch || marker.state.noticed_s, problem);
	if (!e)
		watch->state = marker.state;
	return e;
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

enum err restore_watch_confirm(struct restore_watch *watch, bool *ret_was_open,
			       char problem[STORE_PROBLEM_BYTES])
{
	struct epoch_marker marker;
	enum err e = read_marker(watch->client, &marker, problem);

	*ret_was_open = !e && marker.state.noticed_s;
	if (!*ret_was_open)
		return e;
	marker.state = (struct restore_state){.noticed_s = 0};
	e = write_marker(watch->client, &marker, problem);
	if (!e)
		watch->state = marker.state;
	return e;
}

/* The clock of the hub that noticed may be far ahead of this one. */
bool restore_is_quarantine(const struct restore_state *state, int64_t now_s)
{
	return now_s < state->quarantine_until_s &&
	       state->quarantine_until_s - now_s <= 2 * RESTORE_QUARANTINE_S;
}
