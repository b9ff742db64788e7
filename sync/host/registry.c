/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/registry.h"

#include "shim/base/log.h"
#include "shim/base/slice.h"
#include "sync/enrol/markers.h"
#include "sync/host/internal.h"

#include <stdio.h>
#include <string.h>

#define USUAL "/registry/"
#define HEARTBEATS "masterleases/" /* They expire when their apiserver stops. */
#define PARTS_MAX 1000 /* first parts of keys: a store with more is somebody else's */
#define NESTED_DEPTH_MAX 6 /* parts of a prefix */
#define NESTED_STEPS_MAX 1000 /* directories and keys that one search visits */
#define NESTED_SEARCH_MS 10000

struct look { /* at a store */
	struct store_reader *reader;
	struct arena arena;
	char homes[2][REGISTRY_BYTES]; /* where an apiserver is: "/k0s/" */
	size_t home_count;
	char objects[REGISTRY_BYTES]; /* where something looks like its objects */
	size_t object_count;
	bool has_usual; /* objects below /registry/ */
	bool has_keys;
	int steps;	      /* of find_nested() */
	bool needs_heartbeat; /* find_nested() accepts any prefix, but only a running apiserver */
	enum err e;
};

/* --- keys ------------------------------------------------------------------------------------- */

/* The first key from there on, in the arena; empty: there is none. */
static struct bytes first_key(struct look *look, const char *folder, const char *rest)
{
	char from[REGISTRY_NESTED_BYTES + REGISTRY_BYTES];
	struct range_op op = {.end = BYTES_LITERAL("0"), .limit = 1, .keys_only = true};
	struct range_result result = {0};

	snprintf(from, sizeof(from), "%s%s", folder, rest);
	op.key = bytes_of_string(from);
	arena_reset(&look->arena);
	if (!look->e)
		look->e = store_range(look->reader, &op, &look->arena, &result);
	return !look->e && result.kv_count ? result.kvs[0].key : bytes_of(NULL, 0);
}

static bool has_object(struct look *look, const char *folder, const char *rest)
{
	struct bytes key = first_key(look, folder, rest);
	size_t size = strlen(folder), more = strlen(rest);

	return key.size > size + more && !memcmp(key.data, folder, size) &&
	       !memcmp(key.data + size, rest, more) && rules_find_registry(key) == size;
}

/* What an apiserver alone writes, and no rule lets travel to a site. */
static bool is_home(struct look *look, const char *folder)
{
	static const char *const own[] = {"masterleases/", "ranges/", "leases/", "flowschemas/",
					  "apiregistration.k8s.io/"};

	for (size_t i = 0; i < sizeof(own) / sizeof(*own); i++)
		if (has_object(look, folder, own[i]))
			return true;
	return false;
}

static void look_below(struct look *look, const char *folder)
{
	if (is_home(look, folder)) {
		if (look->home_count < 2)
			snprintf(look->homes[look->home_count], REGISTRY_BYTES, "%s", folder);
		look->home_count++;
	} else if (has_object(look, folder, "")) {
		snprintf(look->objects, sizeof(look->objects), "%s", folder);
		look->object_count++;
	}
}

/* From one first part to the next. */
static void look_around(struct look *look)
{
	char folder[REGISTRY_BYTES] = "/", next[REGISTRY_BYTES + 1] = "/";

	for (int i = 0; i < PARTS_MAX; i++) {
		struct bytes key = first_key(look, next, "");
		const uint8_t *slash =
			key.size > 1 ? memchr(key.data + 1, '/', key.size - 1) : NULL;
		size_t size = slash ? (size_t)(slash + 1 - key.data) : key.size;

		if (!key.size)
			return;
		look->has_keys = true;
		/* What is longer is no prefix that anybody gives. */
		if (size >= sizeof(folder))
			size = sizeof(folder) - 1;
		memcpy(folder, key.data, size);
		folder[size] = 0;
		/* "/k0s0" is behind all that is below it; what is no folder has one behind it. */
		snprintf(next, sizeof(next), slash ? "%s" : "%s\001", folder);
		next[size - 1] = (char)(next[size - 1] + (slash != NULL));
		if (slash && strcmp(folder, USUAL) != 0 && strlen(folder) == size)
			look_below(look, folder);
	}
}

static bool has_below(struct look *look, const char *folder, const char *rest)
{
	struct bytes key = first_key(look, folder, rest);

	return slice_skip(&key, folder) && slice_skip(&key, rest);
}

/* Searches below `folder` for an apiserver whose prefix has several parts.  Such a prefix is only
 * reported, because the names of an engine's records have room for one part. */
static bool find_nested(struct look *look, const char *folder, int depth,
			char ret_home[REGISTRY_NESTED_BYTES])
{
	char next[REGISTRY_NESTED_BYTES];

	snprintf(next, sizeof(next), "%s", folder);
	if (look->needs_heartbeat
		    ? depth && has_below(look, folder, HEARTBEATS)
		    : depth > 1 && (has_below(look, folder, HEARTBEATS) ||
				    has_below(look, folder, "ranges/servicenodeports"))) {
		memcpy(ret_home, next, sizeof(next));
		return true;
	}
	while (depth < NESTED_DEPTH_MAX && look->steps++ < NESTED_STEPS_MAX) {
		struct bytes key = first_key(look, next, ""), rest = key;
		const uint8_t *slash;
		size_t size;

		if (!slice_skip(&rest, folder))
			return false;
		slash = memchr(rest.data, '/', rest.size);
		size = slash ? (size_t)(slash + 1 - key.data) : key.size;
		if (size + 2 > sizeof(next) || memchr(key.data, 0, size))
			return false;
		snprintf(next, sizeof(next), "%.*s%s", (int)size, (const char *)key.data,
			 slash ? "" : "\001");
		if (!slash)
			continue;
		/* The objects of one resource would only use up the steps. */
		if ((!depth || !rules_find_registry(key)) &&
		    find_nested(look, next, depth + 1, ret_home))
			return true;
		next[size - 1]++;
	}
	return false;
}

static void search_nested(struct registry *registry, struct look *look)
{
	if (!registry->is_sure && daemon_now_ms() < registry->search_ms) {
		registry->head = -1; /* the search must follow even if nothing else is written */
		return;
	}
	registry->nested[0] = 0;
	if (registry->is_sure || !look->has_keys)
		return;
	registry->search_ms = daemon_now_ms() + NESTED_SEARCH_MS;
	find_nested(look, "/", 0, registry->nested);
}

/* One apiserver, or what looks like its objects where there is nothing else. */
static const char *judge(const struct look *look)
{
	if (look->home_count == 1)
		return look->homes[0];
	if (!look->home_count && look->object_count == 1 && !look->has_usual)
		return look->objects;
	return "";
}

static void say_why(struct registry *registry, const struct look *look)
{
	const char *home = look->home_count > 1 ? look->homes[0] : registry->nested;
	char why[sizeof(registry->why)] = "";

	registry->remedy[0] = 0;
	if (home[0])
		snprintf(registry->remedy, sizeof(registry->remedy),
			 "Choose the prefix to replicate, for example with `registry: %s` in the "
			 "rule files of the hub and the site",
			 home);
	if (look->home_count > 1)
		snprintf(why, sizeof(why),
			 "the database has objects of several apiservers, under %s and %s",
			 look->homes[0], look->homes[1]);
	else if (home[0])
		snprintf(why, sizeof(why),
			 "the apiserver's --etcd-prefix %s has several parts, and the sync rules "
			 "do not name it",
			 home);
	else if (look->has_keys && !look->has_usual)
		snprintf(why, sizeof(why),
			 "no key looks like a Kubernetes object, under " USUAL
			 " or under another single-segment --etcd-prefix");
	if (why[0] && strcmp(why, registry->why) != 0)
		log_warn("sync: no objects of this site are replicated", LOG_STRING("why", why),
			 LOG_STRING("remedy", registry->remedy));
	memcpy(registry->why, why, sizeof(why));
}

/* Whether the apiserver has another place than the one that is known. */
static bool look_again(struct sync_daemon *daemon)
{
	struct registry *registry = &daemon->registry;
	struct look look = {.e = ERR_OK};
	const char *found = "";

	registry->head = store_settled(daemon->store);
	if (store_reader_new(daemon->store, &look.reader))
		return false;
	arena_init(&look.arena, MIB);
	registry->is_sure = is_home(&look, USUAL);
	look.has_usual = registry->is_sure || has_object(&look, USUAL, "");
	if (!registry->is_sure)
		look_around(&look);
	if (!look.e)
		found = judge(&look);
	if (!look.e && !found[0])
		search_nested(registry, &look);
	if (!look.e && !found[0])
		say_why(registry, &look);
	arena_fini(&look.arena);
	store_reader_free(look.reader);
	if (!found[0])
		return false;
	snprintf(registry->prefix, sizeof(registry->prefix), "%.*s", (int)strlen(found) - 1, found);
	registry->why[0] = registry->remedy[0] = 0;
	registry->is_sure = true;
	return true;
}

/* --- what was found before -------------------------------------------------------------------- */

/* The records of the engine that has those keys: "/k0s/identity". */
static bool read_name(void *context, struct bytes name, struct bytes value)
{
	struct registry *registry = context;
	const uint8_t *slash = name.size > 1 ? memchr(name.data + 1, '/', name.size - 1) : NULL;

	(void)value;
	if (!slash || (size_t)(slash - name.data) >= sizeof(registry->prefix))
		return true;
	snprintf(registry->prefix, sizeof(registry->prefix), "%.*s", (int)(slash - name.data),
		 (const char *)name.data);
	registry->is_sure = true;
	return false;
}

static void remember(struct sync_daemon *daemon)
{
	struct store_reader *reader = NULL;

	if (!store_reader_new(daemon->store, &reader))
		store_state_scan(reader, BYTES_LITERAL("/"), BYTES_LITERAL("0"), read_name,
				 &daemon->registry);
	store_reader_free(reader);
}

/* --- the site --------------------------------------------------------------------------------- */

static bool is_said(const struct sync_daemon *daemon)
{
	return !bytes_equal(rules_registry(daemon->rules), BYTES_LITERAL(USUAL));
}

void registry_choose(struct sync_daemon *daemon, struct daemon_site *site,
		     struct sync_site_config *config)
{
	struct registry *registry = &daemon->registry;

	if (!registry->is_sure)
		remember(daemon);
	if (registry->prefix[0] && is_said(daemon))
		log_warn("sync: no objects of this site are replicated, because `registry:` was "
			 "added to the rule file after the site's prefix was detected. Remove that "
			 "line",
			 LOG_STRING("prefix", registry->prefix));
	if (!registry->is_sure && !is_said(daemon))
		look_again(daemon);
	if (!registry->prefix[0]) {
		markers_save_prefix(daemon->data_dir, "");
		return;
	}
	log_info("sync: this site's apiserver uses another --etcd-prefix; its objects appear at "
		 "the hub under " USUAL " as usual",
		 LOG_STRING("prefix", registry->prefix));
	snprintf(site->space, sizeof(site->space), "%s", registry->prefix);
	snprintf(site->records, sizeof(site->records), "%.*s/", (int)sizeof(site->records) - 2,
		 registry->prefix);
	markers_save_prefix(daemon->data_dir, site->records);
	config->space = bytes_of_string(site->space);
	config->records = bytes_of_string(site->records);
}

struct bytes registry_below(const struct daemon_site *site)
{
	if (!site->daemon->hub && site->space[0])
		return BYTES_LITERAL("/");
	return rules_registry(site->daemon->rules);
}

/* The next engine chooses anew. */
static void replace(struct sync_daemon *daemon, struct daemon_site *site)
{
	struct enrol_site enrolled = site->enrolled;

	sync_site_close_links(site->site,
			      "the site detected its apiserver's prefix and is restarting sync");
	if (!daemon_end_site(site))
		return;
	retry_add(daemon, &enrolled);
	links_kick(daemon->links);
}

/* A reload can add or remove `registry:`. */
static void judge_rule_file(struct registry *registry, bool names_prefix)
{
	if (!names_prefix && !registry->prefix[0])
		return;
	registry->why[0] = registry->remedy[0] = 0;
	registry->head = -1;
	if (!names_prefix || !registry->prefix[0])
		return;
	snprintf(registry->why, sizeof(registry->why),
		 "`registry:` was added to the rule file after the prefix %s was detected",
		 registry->prefix);
	snprintf(registry->remedy, sizeof(registry->remedy), "Remove that line");
}

/* The engine's records are tied to the known prefix, so a change is only reported. */
static void check_for_move(struct sync_daemon *daemon, const struct daemon_site *site)
{
	struct registry *registry = &daemon->registry;
	const struct bytes below = registry_below(site);
	struct look look = {.reader = daemon->reader, .needs_heartbeat = true};
	char found[REGISTRY_NESTED_BYTES] = "";

	if (daemon_now_ms() < registry->move_ms ||
	    registry->move_head == store_settled(daemon->store))
		return;
	registry->move_ms = daemon_now_ms() + NESTED_SEARCH_MS;
	registry->move_head = store_settled(daemon->store);
	snprintf(registry->replicated, sizeof(registry->replicated), "%s%.*s", site->space,
		 (int)below.size, (const char *)below.data);
	arena_init(&look.arena, MIB);
	if (!has_below(&look, registry->replicated, HEARTBEATS))
		find_nested(&look, "/", 0, found);
	arena_fini(&look.arena);
	if (!look.e)
		memcpy(registry->moved_to, found, sizeof(found));
}

void registry_tick(struct sync_daemon *daemon)
{
	struct registry *registry = &daemon->registry;
	struct daemon_site *site = daemon_only_site(daemon);

	if (!site || site->is_replaced)
		return;
	judge_rule_file(registry, is_said(daemon));
	if (is_said(daemon) || (registry->is_sure && (!registry->prefix[0] || site->space[0])))
		check_for_move(daemon, site);
	if (is_said(daemon))
		return;
	if (!registry->is_sure && !site->is_removed &&
	    registry->head != store_settled(daemon->store))
		look_again(daemon);
	if (registry->prefix[0] && !site->space[0]) {
		site->is_removed = true; /* it is not tried again as it was */
		replace(daemon, site);
	}
}
