/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/narrowing.h"

#include "sync/daemon/internal.h"
#include "sync/daemon/keeper.h"
#include "sync/etcd/keys.h"
#include "sync/mirror/place.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct narrowing {
	struct sync_daemon *daemon;
	struct narrowing_order order;
	const struct rules *rules;
	char namespaces[COVER_BYTES_MAX + 1];
	char prefix[sizeof(PLACE_VALUES) + ENROL_NAME_BYTES_MAX + 1]; /* ends with a slash */
	struct narrowing_counts counts;
	struct loop_job job;
	enum err e;
	char problem[SYNC_PROBLEM_BYTES];
};

static void count_key(struct narrowing *narrowing, struct bytes key)
{
	size_t skipped = strlen(narrowing->prefix) - 1;

	narrowing->counts.keys++;
	narrowing->counts.left_out +=
		!rules_covers(narrowing->rules, bytes_of_string(narrowing->namespaces),
			      bytes_of(key.data + skipped, key.size - skipped));
}

static void finish(struct narrowing *narrowing, enum err e)
{
	const char *problem = narrowing->problem[0] ? narrowing->problem : err_text(e);

	narrowing->order.done(narrowing->order.context, e ? problem : NULL, &narrowing->counts);
	free(narrowing);
}

static enum err count_in_store(struct narrowing *narrowing)
{
	char end[sizeof(narrowing->prefix)];
	struct keys_op op = {.key = bytes_of_string(narrowing->prefix)};
	struct store_keys *keys;
	struct keys_row row;
	int64_t revision;
	bool found;
	enum err e;

	memcpy(end, narrowing->prefix, sizeof(end));
	end[op.key.size - 1]++;
	op.end = bytes_of_string(end);
	e = store_keys_open(narrowing->daemon->reader, &op, &keys, &revision);
	if (e)
		return e;
	while (!(e = store_keys_next(keys, &row, &found)) && found)
		if (row.live)
			count_key(narrowing, row.key);
	store_keys_close(keys);
	return e;
}

static enum err take_key(void *context, const struct kv *kv, char *problem)
{
	(void)problem;
	count_key(context, kv->key);
	return ERR_OK;
}

static enum err count_in_etcd(void *context, struct restore_watch *watch, char *problem)
{
	struct narrowing *narrowing = context;
	const struct keys_taker taker = {.key = take_key, .context = narrowing};
	int64_t revision, count;
	enum err e = keys_count(watch->client, narrowing->prefix, &revision, &count, problem);

	return e ? e : keys_list(watch->client, narrowing->prefix, revision, &taker, problem);
}

static void on_work(struct loop_job *job)
{
	struct narrowing *narrowing = container_of(job, struct narrowing, job);

	narrowing->e = keeper_call(narrowing->daemon->keeper, count_in_etcd, narrowing,
				   narrowing->problem);
}

static void on_work_done(struct loop_job *job)
{
	struct narrowing *narrowing = container_of(job, struct narrowing, job);

	finish(narrowing, narrowing->e);
}

static const char *find_obstacle(struct sync_daemon *daemon, const struct narrowing_order *order)
{
	struct enrol_site site;

	if (!daemon->hub)
		return "this server is not a hub. Run the command at the hub";
	sites_tick(daemon); /* the site may have been added a moment ago */
	if (!enrol_hub_find(daemon->hub, order->name, &site) || site.state == SITE_REMOVED)
		return "this hub has no such site. Run `kedge site list` to see its sites";
	if (!rules_is_cover(bytes_of_string(order->namespaces)))
		return "the list of namespaces is invalid. Separate the names with commas and no"
		       " spaces. Example: shop,team-*";
	if (site.profile == PROFILE_SHARED && strcmp(order->namespaces, "*") != 0)
		return "its profile is shared. Use the rule file to choose what shared sites"
		       " replicate";
	return NULL;
}

void narrowing_count(struct sync_daemon *daemon, const struct narrowing_order *order)
{
	const char *obstacle = find_obstacle(daemon, order);
	struct narrowing *narrowing = obstacle ? NULL : calloc(1, sizeof(*narrowing));
	enum err e;

	if (!narrowing) {
		order->done(order->context, obstacle ? obstacle : "out of memory", NULL);
		return;
	}
	narrowing->daemon = daemon;
	narrowing->order = *order;
	narrowing->rules = daemon->rules[PROFILE_TWIN];
	narrowing->job = (struct loop_job){.work = on_work, .done = on_work_done};
	snprintf(narrowing->namespaces, sizeof(narrowing->namespaces), "%s", order->namespaces);
	snprintf(narrowing->prefix, sizeof(narrowing->prefix), PLACE_VALUES "%s/", order->name);
	e = daemon->keeper ? loop_offload(daemon->loop, &narrowing->job)
			   : count_in_store(narrowing);
	if (e || !daemon->keeper)
		finish(narrowing, e);
}
