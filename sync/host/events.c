/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/events.h"

#include "shim/base/log.h"
#include "shim/base/plain.h"
#include "sync/host/internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

struct event_waiting {
	struct list node;
	char site[ENROL_NAME_BYTES_MAX + 1];
	size_t size;
	uint8_t key[];
};

void events_init(struct events *events, bool is_on)
{
	list_init(&events->waiting);
	events->is_on = is_on;
	events->value.bytes_max = KUBE_OBJECT_BYTES_MAX;
}

static void drop(struct events *events, struct event_waiting *waiting)
{
	list_remove(&waiting->node);
	events->waiting_count--;
	free(waiting);
}

void events_fini(struct events *events)
{
	list_for_each_safe (node, next, &events->waiting)
		drop(events, container_of(node, struct event_waiting, node));
	buffer_fini(&events->value);
	object_write_fini(&events->write);
}

void events_add(struct sync_daemon *daemon, const char *site, struct bytes key)
{
	struct events *events = &daemon->events;
	struct event_waiting *waiting = NULL;

	if (!events->is_on)
		return;
	if (events->waiting_count < EVENTS_WAITING_MAX)
		waiting = malloc(sizeof(*waiting) + key.size);
	if (!waiting) {
		if (!events->dropped++)
			log_warn("sync: too many conflicts to write an Event for each; `kedge "
				 "conflicts"
				 " list` shows all");
		return;
	}
	snprintf(waiting->site, sizeof(waiting->site), "%s", site);
	waiting->size = key.size;
	memcpy(waiting->key, key.data, key.size);
	list_append(&events->waiting, &waiting->node);
	events->waiting_count++;
}

/* --- one Event -------------------------------------------------------------------------------- */

struct telling {
	struct sync_daemon *daemon;
	struct daemon_site *site;
	bool is_ready; /* key and value are made */
	enum err err;
};

/* With the command that tells all, at the end: a long text loses its middle. */
static void put_text(const struct telling *telling, const struct conflict_brief *brief,
		     char text[EVENT_TEXT_BYTES_MAX])
{
	const char *site = telling->daemon->hub ? telling->site->site->name : "";
	struct buffer more = BUFFER_INIT(EVENT_TEXT_BYTES_MAX / 2);
	struct bytes what = brief->text;
	size_t used = plain_copy(text, EVENT_TEXT_BYTES_MAX / 2, PLAIN_TEXT, &what);

	if (!buffer_append_format(&more, " For details, run: kedge conflicts show ") ||
	    !plain_append(&more, PLAIN_WORD, brief->key_text) ||
	    !buffer_append_format(&more, "%s%s", site[0] ? " --site " : "", site)) {
		more.size = 0;
		buffer_append_format(&more, " For details, run: kedge conflicts list");
	}
	snprintf(text + used, EVENT_TEXT_BYTES_MAX - used, "%.*s", (int)more.size,
		 (const char *)buffer_bytes(&more).data);
	buffer_fini(&more);
}

static void tell(void *context, const struct conflict_brief *brief)
{
	struct telling *telling = context;
	struct sync_daemon *daemon = telling->daemon;
	struct events *events = &daemon->events;
	struct bytes registry = registry_below(telling->site);
	char text[EVENT_TEXT_BYTES_MAX], name[EVENT_NAME_BYTES];
	struct kube_event event = {brief->namespace,
				   brief->name,
				   brief->api_version,
				   brief->kind,
				   brief->uid,
				   {0},
				   daemon->hub ? "hub" : daemon->identity.name};
	struct kube_birth birth = {.now_ms = daemon_wall_s() * 1000};
	uint8_t random[16];
	int size;

	put_text(telling, brief, text);
	event.text = bytes_of_string(text);
	event_name(&event, name);
	size = snprintf(events->key, sizeof(events->key), "%s%.*sevents/%.*s/%s",
			telling->site->space, (int)registry.size, (const char *)registry.data,
			(int)event_namespace(&event).size,
			(const char *)event_namespace(&event).data, name);
	if (getrandom(random, sizeof(random), 0) != sizeof(random) || size < 0 ||
	    (size_t)size >= sizeof(events->key))
		return;
	kube_uid(random, birth.uid);
	telling->err = event_write(&event, &birth, &events->value);
	telling->is_ready = !telling->err;
}

/* What was told before is told again, with a new lease. */
static enum err give_value(void *context, struct bytes old, struct buffer *value)
{
	const struct events *events = context;

	(void)old;
	return buffer_append(value, buffer_bytes(&events->value)) ? ERR_OK : ERR_NOMEM;
}

static void go_on(struct sync_daemon *daemon);

static void written(void *context, enum err e)
{
	struct events *events = context;
	struct sync_daemon *daemon = container_of(events, struct sync_daemon, events);

	events->is_owed = err_is_passing(e) || e == ERR_LEASE_NOT_FOUND || e == ERR_BUSY;
	if (e && !err_is_passing(e))
		events->lease = 0; /* it may have been revoked */
	if (e && !events->is_owed)
		log_warn("sync: cannot write an Event", LOG_STRING("key", events->key),
			 LOG_STRING("why", err_text(e)));
	events->dropped += e && !events->is_owed;
	events->written += !e;
	if (!e && !daemon->is_stopping)
		go_on(daemon);
}

static void start(struct sync_daemon *daemon)
{
	struct events *events = &daemon->events;

	events->write.loop = daemon->loop;
	events->write.store = daemon->store;
	events->write.key = bytes_of_string(events->key);
	events->write.lease = events->lease;
	events->write.make = give_value;
	events->write.done = written;
	events->write.context = events;
	events->left--;
	object_write_start(&events->write);
}

/* --- leases ----------------------------------------------------------------------------------- */

static void on_granted(struct loop_task *task)
{
	struct events *events = container_of(task, struct events, granted);
	struct sync_daemon *daemon = container_of(events, struct sync_daemon, events);

	events->is_granting = false;
	events->lease = events->grant.err ? 0 : events->grant.out.lease.id;
	if (events->lease && !daemon->is_stopping)
		go_on(daemon);
}

static void on_grant_done(struct op *op) /* on the writer */
{
	struct events *events = op->owner;

	loop_post(container_of(events, struct sync_daemon, events)->loop, &events->granted);
}

static void grant(struct sync_daemon *daemon, int64_t now_ms)
{
	struct events *events = &daemon->events;

	events->granted.fn = on_granted;
	events->granted_ms = now_ms;
	events->grant = (struct op){.owner = events,
				    .kind = OP_LEASE_GRANT,
				    .in.lease_grant = {.ttl_seconds = EVENTS_LEASE_S},
				    .on_done = on_grant_done};
	events->is_granting = !store_submit(daemon->store, &events->grant);
}

/* --- all -------------------------------------------------------------------------------------- */

static void go_on(struct sync_daemon *daemon)
{
	struct events *events = &daemon->events;
	int64_t now_ms = daemon_now_ms();
	struct telling telling = {.daemon = daemon};

	if ((list_is_empty(&events->waiting) && !events->is_owed) || events->is_granting ||
	    events->write.is_busy || !events->left)
		return;
	if (!events->lease || now_ms - events->granted_ms > EVENTS_LEASE_SHARE_S * 1000) {
		grant(daemon, now_ms);
		return;
	}
	telling.is_ready = events->is_owed; /* key and value are those of before */
	while (!telling.is_ready && !list_is_empty(&events->waiting)) {
		struct event_waiting *waiting =
			container_of(events->waiting.next, struct event_waiting, node);

		telling.site = daemon_find_site(daemon, waiting->site);
		if (telling.site)
			inspect_brief(telling.site->site->inspect,
				      bytes_of(waiting->key, waiting->size), tell, &telling);
		drop(events, waiting);
	}
	if (telling.is_ready)
		start(daemon);
}

void events_tick(struct sync_daemon *daemon)
{
	daemon->events.left = EVENTS_PER_SECOND;
	go_on(daemon);
}
