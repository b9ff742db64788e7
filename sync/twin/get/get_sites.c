/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/get/get_sites.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/grow.h"
#include "shim/base/plain.h"
#include "shim/base/slice.h"
#include "shim/base/time_text.h"
#include "sync/core/object/label_selector.h"
#include "sync/core/object/object_json.h"
#include "sync/enrol/name.h"
#include "sync/etcd/ranges.h"
#include "sync/fleet/service/site_objects.h"
#include "sync/twin/client/site_states.h"

#include <stdlib.h>

/* A hub rewrites the Site object of a connected site at least every CARD_REFRESH_MS. */
#define STALE_OBJECT_S (2 * CARD_REFRESH_MS / 1000)
#define GAP_KEY_BYTES (sizeof(TWINS_PREFIX) + ENROL_NAME_BYTES_MAX + 2)

#define FLEET_SITES FLEET_REGISTRY "/" SITE_CARDS

/* A range of keys between the twins that are known. */
struct twin_gap {
	char key[GAP_KEY_BYTES];
	size_t key_size;
	char end[GAP_KEY_BYTES];
	bool had_key;
};

struct site_search {
	struct get_sites *sites;
	const struct get_request *request;
	int64_t now_s;
	struct twin_gap *gaps;
};

static int compare_names(const void *a, const void *b)
{
	return strcmp(a, b); /* The name is the first member of a site. */
}

/* The order of the twins' keys differs from that of the names: "a-1/" is before "a/". */
static int compare_twins(const void *a, const void *b)
{
	const unsigned char *x = a, *y = b;

	for (; *x && *x == *y; x++)
		y++;
	return (*x ? *x : '/') - (*y ? *y : '/');
}

static void sort_sites(struct get_sites *sites, int (*compare)(const void *, const void *))
{
	if (sites->count)
		qsort(sites->list, sites->count, sizeof(*sites->list), compare);
}

static struct get_site *find_site(const struct get_sites *sites, struct bytes name)
{
	char text[ENROL_NAME_BYTES_MAX + 1] = "";

	if (!sites->count || !name.size || name.size > ENROL_NAME_BYTES_MAX)
		return NULL;
	memcpy(text, name.data, name.size);
	return bsearch(text, sites->list, sites->count, sizeof(*sites->list), compare_names);
}

static bool is_site_name(struct bytes name)
{
	char problem[ENROL_PROBLEM_BYTES];

	return site_name_is_valid(name, problem);
}

static struct get_site *add_site(struct site_search *search, struct bytes name)
{
	const struct get_request *request = search->request;
	struct get_sites *sites = search->sites;
	struct get_site *site;

	if (sites->count == GET_SITES_MAX ||
	    (sites->count == sites->capacity &&
	     !grow_on_heap(&sites->list, &sites->capacity, 64, sizeof(*sites->list))))
		return NULL;
	site = &sites->list[sites->count++];
	*site = (struct get_site){
		.state = CARD_UNKNOWN,
		.is_selected =
			!request->sites || label_selector_matches(request->site_selector, NULL),
	};
	memcpy(site->name, name.data, name.size);
	return site;
}

/* --- Site objects ----------------------------------------------------------------------------- */

static void read_status(struct get_site *site, const json_t *object, int64_t now_s)
{
	for (enum card_state state = 0; state < CARD_STATES; state++)
		if (object_json_is(object, "status.state", card_states[state]))
			site->state = state;
	time_parse(object_json_text(object, "status.lastSyncTime"), &site->last_sync_s);
	site->has_partial_twin = json_is_true(object_json_at(object, "status.partialTwin"));
	site->has_held_changes = object_json_integer(object, "status.held") > 0 ||
				 site->state == CARD_OBJECTS_TOO_LARGE;
	/* This covers a hub whose writes hang. */
	if (site->state == CARD_IN_SYNC && site->last_sync_s &&
	    now_s - site->last_sync_s > STALE_OBJECT_S)
		site->state = CARD_UNKNOWN;
}

static json_t *load_member(const json_t *texts, const char *name)
{
	const char *text = json_string_value(json_object_get(texts, name));

	return text ? json_loads(text, 0, NULL) : NULL;
}

static bool add_reported_sites(struct site_search *search)
{
	const char *name;
	json_t *text;

	json_object_foreach(search->sites->states, name, text)
	{
		struct get_site *site = add_site(search, bytes_of_string(name));
		const char *filter;
		json_t *object;
		bool ok;

		if (!site)
			return false;
		object = load_member(search->sites->states, name);
		read_status(site, object, search->now_s);
		filter = object_json_text(object, "status.namespaces");
		ok = !filter[0] ||
		     !json_object_set_new(search->sites->filters, name, json_string(filter));
		json_decref(object);
		if (!ok)
			return false;
	}
	return true;
}

static void describe_fleet_objects(void *context, size_t index, struct key_span *ret_span)
{
	(void)context;
	(void)index;
	key_span_format(ret_span, FLEET_SITES);
}

static bool keep_metadata(struct get_sites *sites, const char *name, const json_t *metadata)
{
	char *text = json_dumps(metadata, JSON_COMPACT);
	bool ok = !metadata || !json_object_set_new(sites->metadata, name, json_string(text));

	free(text);
	return ok;
}

/* The status of such an object is a copy, which is current only while `kedge fleet serve` runs. */
static bool take_fleet_object(void *context, size_t index, const struct kv *kv)
{
	static const struct object_json_options options = {.skip_managed_fields = true};
	struct site_search *search = context;
	const json_t *selector = search->request->site_selector;
	enum object_json_result result;
	struct bytes name = kv->key;
	struct object_json object;
	struct get_site *site;
	bool ok;

	(void)index;
	if (!slice_skip(&name, FLEET_SITES) || !(site = find_site(search->sites, name)))
		return true;
	result = object_json_decode(kv->value, &options, &object);
	if (result) {
		plain_line(stderr, "kedge: cannot read the labels of the site %s: %s.", site->name,
			   object_json_problem(result));
		search->sites->is_incomplete |= selector != NULL;
		return true;
	}
	/* A hub forgets this time when it restarts, but the copy keeps it. */
	if (!site->last_sync_s)
		time_parse(object_json_text(object.json, "status.lastSyncTime"),
			   &site->last_sync_s);
	if (selector)
		site->is_selected = label_selector_matches(
			selector, object_json_at(object.json, "metadata.labels"));
	ok = keep_metadata(search->sites, site->name, json_object_get(object.json, "metadata"));
	json_decref(object.json);
	return ok;
}

json_t *get_sites_object(const struct get_sites *sites, const struct get_site *site)
{
	json_t *reported = load_member(sites->states, site->name);
	json_t *metadata = load_member(sites->metadata, site->name);
	json_t *object = json_pack(
		"{ss ss so sO* sO*}", "apiVersion", "kedge.dev/v1alpha1", "kind", "Site",
		"metadata", metadata ? metadata : json_pack("{ss}", "name", site->name), "spec",
		json_object_get(reported, "spec"), "status", json_object_get(reported, "status"));

	json_decref(reported);
	if (site->state == CARD_UNKNOWN &&
	    object_json_is(object, "status.state", card_states[CARD_IN_SYNC]) &&
	    !site_card_set_unknown(json_object_get(object, "status"),
				   (site->last_sync_s + STALE_OBJECT_S) * 1000)) {
		json_decref(object);
		return NULL;
	}
	return object;
}

/* --- twins that no hub reports ---------------------------------------------------------------- */

static void describe_gap(void *context, size_t index, struct key_span *ret_span)
{
	const struct twin_gap *gap = &((struct site_search *)context)->gaps[index];

	ret_span->key_size = gap->key_size;
	ret_span->end_size = strlen(gap->end);
	memcpy(ret_span->key, gap->key, ret_span->key_size);
	memcpy(ret_span->end, gap->end, ret_span->end_size);
}

/* Moves the start of the gap past the twin that has this key, or past a key of no twin. */
static bool take_gap_key(void *context, size_t index, const struct kv *kv)
{
	struct site_search *search = context;
	struct twin_gap *gap = &search->gaps[index];
	struct bytes rest = kv->key, name;

	if (!slice_skip(&rest, TWINS_PREFIX))
		return true;
	name = slice_until(rest, '/');
	gap->had_key = true;
	gap->key_size = strlen(TWINS_PREFIX) + name.size + 1;
	if (gap->key_size > sizeof(gap->key))
		gap->key_size = sizeof(gap->key);
	if (gap->key_size > kv->key.size) {
		memcpy(gap->key, kv->key.data, kv->key.size);
		gap->key[kv->key.size] = 0;
		return true;
	}
	memcpy(gap->key, kv->key.data, gap->key_size);
	while ((uint8_t)gap->key[gap->key_size - 1] == UINT8_MAX)
		gap->key_size--;
	gap->key[gap->key_size - 1] = (char)((uint8_t)gap->key[gap->key_size - 1] + 1);
	return !is_site_name(name) || add_site(search, name);
}

static enum status read_gaps(struct site_search *search, struct hub_client *hub, char *problem)
{
	struct get_sites *sites = search->sites;
	struct ranges_job job = {.count = sites->count + 1,
				 .revision = hub->revision,
				 .keys_only = true,
				 .first_only = true,
				 .describe = describe_gap,
				 .take = take_gap_key,
				 .context = search};
	struct twin_gap *gaps = search->gaps = calloc(job.count, sizeof(*gaps));
	enum status status = gaps ? STATUS_OK : STATUS_CANCELLED;

	sort_sites(sites, compare_twins);
	for (size_t i = 0; gaps && i < job.count; i++) {
		snprintf(gaps[i].key, GAP_KEY_BYTES, TWINS_PREFIX "%s%s",
			 i ? sites->list[i - 1].name : "", i ? "0" : ""); /* '0' follows '/' */
		gaps[i].key_size = strlen(gaps[i].key);
		if (i < sites->count)
			snprintf(gaps[i].end, GAP_KEY_BYTES, TWINS_PREFIX "%s/",
				 sites->list[i].name);
		else
			snprintf(gaps[i].end, GAP_KEY_BYTES, "/sites0");
	}
	while (!status && job.count) {
		size_t kept = 0;

		status = ranges_read(hub->etcd, &job, problem);
		for (size_t i = 0; i < job.count; i++)
			if (gaps[i].had_key) {
				gaps[kept] = gaps[i];
				gaps[kept++].had_key = false;
			}
		job.count = kept;
	}
	free(gaps);
	sort_sites(sites, compare_names);
	return status;
}

/* --- the selection ---------------------------------------------------------------------------- */

static int select_names(struct get_sites *sites, struct bytes names)
{
	while (names.size) {
		struct bytes name = slice_cut(&names, ',');
		struct get_site *site = find_site(sites, name);

		if (!site)
			return verb_cannot(
				"the hub has no twin of this name. Run `kedge get sites` "
				"for a list, or select sites with LABEL=VALUE.",
				"read the site \"%.*s\"", (int)name.size, (const char *)name.data);
		site->is_selected = true;
	}
	return EXIT_OK;
}

static int keep_selected(struct get_sites *sites, const struct get_request *request)
{
	bool are_named = request->sites && !request->site_selector;
	size_t kept = 0;

	if (are_named && select_names(sites, bytes_of_string(request->sites)))
		return EXIT_FAILED;
	for (size_t i = 0; i < sites->count; i++)
		if (sites->list[i].is_selected &&
		    (are_named || sites->list[i].state != CARD_REMOVED))
			sites->list[kept++] = sites->list[i];
	sites->count = kept;
	if (kept)
		return EXIT_OK;
	if (request->site_selector)
		return verb_cannot("no Site object has such labels. Run `kedge get sites "
				   "--show-labels` for a list.",
				   "select the sites \"%s\"", request->sites);
	return verb_cannot("the store has none. Check that the endpoints are those of a hub, or "
			   "of its etcd if it uses --sync-etcd.",
			   "read the twins");
}

int get_sites_find(struct get_sites *sites, struct hub_client *hub,
		   const struct get_request *request, int64_t now_s)
{
	struct site_search search = {.sites = sites, .request = request, .now_s = now_s};
	char problem[STORE_PROBLEM_BYTES] = "there are too many for the available memory";
	const struct ranges_job labels = {.count = 1,
					  .revision = hub->revision,
					  .describe = describe_fleet_objects,
					  .take = take_fleet_object,
					  .context = &search};

	sites->states = json_object();
	sites->metadata = json_object();
	sites->filters = json_object();
	if (site_states_read(hub->etcd, sites->states, problem) || !add_reported_sites(&search) ||
	    read_gaps(&search, hub, problem) || ranges_read(hub->etcd, &labels, problem))
		return verb_cannot(problem, "list the sites");
	return keep_selected(sites, request);
}

void get_sites_fini(struct get_sites *sites)
{
	free(sites->list);
	json_decref(sites->states);
	json_decref(sites->metadata);
	json_decref(sites->filters);
}
