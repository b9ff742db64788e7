/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/move.h"

#include "shim/base/plural.h"
#include "shim/store/schema.h"
#include "shim/store/sync.h"
#include "sync/daemon/dates.h"
#include "sync/daemon/move_list.h"
#include "sync/daemon/pause_table.h"
#include "sync/enrol/file.h"
#include "sync/etcd/keys.h"
#include "sync/mirror/fill.h"
#include "sync/mirror/place.h"
#include "sync/rules/rules.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SPACE_TEXT_BYTES (sizeof(PLACE_VALUES) + ENROL_NAME_BYTES_MAX + 1)

struct coming {
	struct rules *rules;
	struct etcd_client *client;
	struct store *store;
	struct store_reader *reader;
	struct store_keys *known; /* as the states have them */
	size_t space_bytes;	  /* of "/sites/NAME" */
	int64_t matched;	  /* keys that are the same on both sides */
	int64_t unseen;		  /* values that no hub took in */
	char first[256];	  /* of them */
	int64_t head;		  /* the highest of all sites */
	struct moved moved;
};

static void on_commit(void *context, const struct store_commit *commit)
{
	(void)context;
	store_commit_publish(commit);
}

/* --- values ----------------------------------------------------------------------------------- */

static void note_unseen(struct coming *coming, struct bytes key)
{
	if (!coming->unseen++)
		snprintf(coming->first, sizeof(coming->first), "%.*s",
			 key.size < 200 ? (int)key.size : 200, (const char *)key.data);
}

/* By the rules that hold without a file: others only say more that does not. */
static bool travels(const struct coming *coming, struct bytes key)
{
	struct bytes tail =
		bytes_of(key.data + coming->space_bytes, key.size - coming->space_bytes);

	return !rules_keeps(coming->rules, tail, rules_find(coming->rules, tail));
}

/* Only a hub can say what an apiserver's write means.  What never travels means nothing. */
static enum err on_value(void *context, const struct kv *kv, char *problem)
{
	struct coming *coming = context;
	struct op op = {.kind = OP_PUT, .in.put = {.key = kv->key, .value = kv->value}};
	struct keys_row row;
	bool found = false;
	enum err e = store_keys_get(coming->known, kv->key, &row, &found);

	coming->moved.keys++;
	if (!e && found && row.live && bytes_equal(row.value, kv->value))
		coming->matched++;
	else if (!e && travels(coming, kv->key))
		note_unseen(coming, kv->key);
	else if (!e)
		e = fill_run(coming->store, &op);
	return e ? schema_problem(problem, e, "%s", err_text(e)) : ERR_OK;
}

static enum err check_seen(const struct coming *coming, const char *site, int64_t live,
			   char *problem)
{
	int64_t missing = live - coming->matched;

	if (!coming->unseen && !missing)
		return ERR_OK;
	return schema_problem(
		problem, ERR_BUSY,
		"cannot import %s of site %s: the data changed while no hub "
		"was running%s%s. Stop the site's cloud apiserver, run a hub on the "
		"etcd for a minute, stop the hub, and try again",
		COUNTED(missing > coming->unseen ? missing : coming->unseen, "object"), site,
		coming->unseen ? ", for example " : "", coming->first);
}

static enum err count_live(void *context, struct bytes key, int64_t version, bool is_live,
			   enum place_part copy)
{
	(void)copy;
	(void)key;
	(void)version;
	*(int64_t *)context += is_live;
	return ERR_OK;
}

/* --- a site ----------------------------------------------------------------------------------- */

static enum err read_head(struct coming *coming, const char *site, char *problem)
{
	char name[PLACE_HEAD_NAME_BYTES];
	struct head head;
	struct kv found;

	if (keys_get(coming->client, place_head(site, name), 0, &found, problem) != STATUS_OK)
		return ERR_MALFORMED;
	if (found.mod_revision && head_decode(found.value, &head) && head.number > coming->head)
		coming->head = head.number;
	return ERR_OK;
}

static enum err come(struct coming *coming, const char *site, char *problem)
{
	int64_t revision, count, known, live = 0;
	const struct fill_config fill = {
		.store = coming->store, .site = site, .on_key = count_live, .context = &live};
	const struct keys_taker taker = {.key = on_value, .context = coming};
	char from[SPACE_TEXT_BYTES], end[SPACE_TEXT_BYTES];
	struct keys_op op = {.values = true};
	enum err e;

	coming->space_bytes = strlen(PLACE_VALUES) + strlen(site);
	snprintf(from, sizeof(from), PLACE_VALUES "%s/", site);
	snprintf(end, sizeof(end), PLACE_VALUES "%s0", site);
	coming->matched = coming->unseen = 0;
	coming->first[0] = 0;
	op.key = bytes_of_string(from);
	op.end = bytes_of_string(end);
	e = keys_count(coming->client, from, &revision, &count, problem);
	if (!e)
		e = read_head(coming, site, problem);
	if (!e)
		e = fill_store(&fill, coming->client, revision, problem);
	if (!e && (e = store_keys_open(coming->reader, &op, &coming->known, &known)))
		return schema_problem(problem, e, "%s", err_text(e));
	if (!e)
		e = keys_read(coming->client, from, revision, &taker, problem);
	if (!e)
		e = check_seen(coming, site, live, problem);
	store_keys_close(coming->known);
	coming->known = NULL;
	coming->moved.sites += !e;
	return e;
}

/* --- all -------------------------------------------------------------------------------------- */

/* Above all that any hub has named; what was filled in is nobody's log. */
static enum err jump(const struct coming *coming)
{
	int64_t filled = store_settled(coming->store);
	struct op op = {.kind = OP_JUMP,
			.in.jump = {.revision = coming->head > filled ? coming->head : filled + 1}};

	return coming->moved.sites ? fill_run(coming->store, &op) : ERR_OK;
}

static enum err come_all(struct coming *coming, struct enrol_hub *hub, char *problem)
{
	struct enrol_site *sites = NULL;
	size_t count = 0;
	enum err e = move_check(coming->client, hub, false, problem);

	if (!e)
		e = move_list(coming->client, hub, problem);
	if (!e)
		e = enrol_hub_list(hub, &sites, &count);
	for (size_t i = 0; !e && i < count; i++)
		if (sites[i].profile == PROFILE_TWIN && sites[i].state != SITE_REMOVED)
			e = come(coming, sites[i].name, problem);
	free(sites);
	return e ? e : jump(coming);
}

static enum err make_folder(const struct move_order *order, char *problem)
{
	if (file_exists(order->data_dir, STORE_DB_NAME))
		return schema_problem(problem, ERR_DUPLICATE_KEY,
				      "cannot import into %s: it already contains a database. "
				      "Choose a new directory",
				      order->data_dir);
	if (mkdir(order->data_dir, 0700) && errno != EEXIST)
		return schema_problem(problem, ERR_STORAGE, "cannot create the directory %s: %s",
				      order->data_dir, strerror(errno));
	return enrol_hub_take_ca(order->data_dir, order->ca_file, problem);
}

/* Half of it would be taken for all. */
static void remove_database(const char *data_dir)
{
	static const char *const files[] = {STORE_DB_NAME, STORE_DB_NAME "-wal",
					    STORE_DB_NAME "-shm"};
	char path[PATH_BYTES];

	for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++)
		unlink(path_join(data_dir, files[i], path));
}

enum err move_in(const struct move_order *order, struct moved *ret_moved,
		 char problem[STORE_PROBLEM_BYTES])
{
	const struct store_config config = {.data_dir = order->data_dir,
					    .quota_bytes = -1,
					    .clock = &clock_system,
					    .listener = {.on_commit = on_commit}};
	struct coming coming = {.head = 0};
	struct enrol_hub *hub = NULL;
	enum err e = make_folder(order, problem);
	bool is_ours = !e;

	if (!e)
		e = enrol_hub_open(order->data_dir, daemon_wall_s(), &hub, problem);
	if (!e)
		e = etcd_client_new(order->access, &coming.client, problem);
	if (!e)
		e = rules_builtin(PROFILE_TWIN, &coming.rules);
	if (!e)
		e = store_open(&config, &coming.store, problem);
	if (!e)
		e = store_reader_new(coming.store, &coming.reader);
	if (!e)
		e = come_all(&coming, hub, problem);
	if (!e)
		e = pause_table_move(order->data_dir, coming.client, problem);
	*ret_moved = coming.moved;
	etcd_client_free(coming.client);
	enrol_hub_close(hub);
	store_reader_free(coming.reader);
	if (coming.store)
		store_stop(coming.store);
	store_close(coming.store);
	rules_free(coming.rules);
	if (e && is_ours)
		remove_database(order->data_dir);
	return e;
}
