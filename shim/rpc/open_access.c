/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/open_access.h"

#include "api/reader.h"
#include "shim/base/log.h"
#include "shim/rpc/lock.h"
#include "shim/rpc/wait_queue.h"
#include "shim/rpc/watch.h"

struct open_call;

/* What a method needs for as long as its call is open. */
struct open_call_rule {
	void (*handler)(struct call *call, struct bytes message);
	/* Ends whatever the user may no longer do, and returns whether it ended anything. */
	bool (*enforce)(struct open_call *entry, const struct permission *permissions,
			const struct asker *user);
};

struct open_call {
	struct call_observer observer;
	struct list node;
	struct call *call;
	const struct open_call_rule *rule;
	struct bytes request; /* empty for a bidirectional stream, whose messages are not kept */
	const char *user;     /* NULL until authentication is enabled and identifies the client */
	bool user_existed;    /* a certificate may name a user that was never added */
	bool was_authorized;  /* false from a start without authentication until the next check */
	uint64_t version;     /* store_guard_version() at the last check; 0 before the first */
};

/* --- rules ------------------------------------------------------------------------------------ */

static bool end_if(const struct open_call *entry, bool is_denied)
{
	if (is_denied)
		call_deny(entry->call);
	return is_denied;
}

static bool enforce_range(struct open_call *entry, const struct permission *permissions,
			  const struct asker *user)
{
	struct bytes key = reader_find(entry->request, 1, FIELD_BYTES).bytes;
	struct bytes end = reader_find(entry->request, 2, FIELD_BYTES).bytes;

	return end_if(entry, permission_check_range(permissions, user, MAY_READ, key, end));
}

static bool enforce_root(struct open_call *entry, const struct permission *permissions,
			 const struct asker *user)
{
	return end_if(entry, permission_check_root(permissions, user));
}

/* A waiter reads the keys of the other waiters and writes its own, once that has a name. */
static bool enforce_waiter(struct open_call *entry, const struct permission *permissions,
			   const struct asker *user)
{
	const struct wait_queue *line = call_state(entry->call);
	enum err e = permission_check_range(permissions, user, MAY_READ, line->prefix, line->end);

	if (!e && line->key.size)
		e = permission_check_range(permissions, user, MAY_WRITE, line->key,
					   bytes_of(NULL, 0));
	return end_if(entry, e);
}

static bool enforce_observer(struct open_call *entry, const struct permission *permissions,
			     const struct asker *user)
{
	return end_if(entry, !election_observe_is_permitted(entry->call, permissions, user));
}

/* The leader authorizes each renewal by the keys of its lease, so only a stream whose user is gone
 * has to be ended here.  A follower may not know a token that the leader accepts. */
static bool enforce_keep_alive(struct open_call *entry, const struct permission *permissions,
			       const struct asker *user)
{
	if (!entry->user)
		return end_if(entry, !call_peer(entry->call).token);
	return end_if(entry, entry->user_existed &&
				     permission_check_root(permissions, user) == ERR_AUTH_NO_USER);
}

static bool enforce_watch(struct open_call *entry, const struct permission *permissions,
			  const struct asker *user)
{
	return watch_revoke(entry->call, permissions, user, entry->was_authorized);
}

static const struct open_call_rule rules[] = {
	{kv_range, enforce_range},
	{kv_range_stream, enforce_range},
	{watch_message, enforce_watch},
	{lease_keep_alive, enforce_keep_alive},
	{maintenance_snapshot, enforce_root},
	{lock_lock, enforce_waiter},
	{election_campaign, enforce_waiter},
	{election_observe, enforce_observer},
};

static const struct open_call_rule *rule_of(const struct call *call)
{
	const struct rpc_route *route = call_method(call)->about;

	for (size_t i = 0; i < sizeof(rules) / sizeof(*rules); i++)
		if (rules[i].handler == route->run)
			return &rules[i];
	return NULL;
}

/* --- checking --------------------------------------------------------------------------------- */

/* A client without valid credentials stays unidentified, which is no error. */
static enum err identify(struct open_call *entry)
{
	const struct permission *permissions;
	struct asker asker;
	enum err e;

	if (entry->user)
		return ERR_OK;
	e = principal_keep(entry->call, &asker);
	if (e || !asker.revision)
		return e == ERR_AUTH_BAD_TOKEN ? ERR_OK : e;
	e = principal_users(rpc_of(entry->call), &permissions);
	if (e)
		return e;
	entry->user = asker.name;
	entry->user_existed = permission_check_root(permissions, &asker) != ERR_AUTH_NO_USER;
	return ERR_OK;
}

/* Returns false if the check could not be made. */
static bool check(struct open_call *entry)
{
	struct call *call = entry->call;
	uint64_t version = store_guard_version(rpc_of(call)->config.store);
	struct asker user = {.name = ""};
	const struct permission *permissions;

	if (entry->version == version || call_is_ended(call))
		return true;
	if (identify(entry) || principal_users(rpc_of(call), &permissions))
		return false;
	entry->version = version;
	if (!principal_is_required(permissions))
		return true;
	if (entry->user)
		user = principal_named(permissions, entry->user);
	if (entry->rule->enforce(entry, permissions, &user))
		log_warn("revoked an open request because its user no longer has permission",
			 LOG_STRING("user", user.name),
			 LOG_STRING("method", call_method(call)->name),
			 LOG_STRING("remote-addr", call_peer(call).address));
	entry->was_authorized = entry->user;
	return true;
}

/* Calls that end here leave the list later, when their observers are called. */
static void on_timer(struct loop_timer *timer)
{
	struct open_access *access = container_of(timer, struct open_access, timer);

	list_for_each (node, &access->calls)
		check(container_of(node, struct open_call, node));
}

/* --- tracking --------------------------------------------------------------------------------- */

static void on_end(struct call_observer *observer, enum status status, const char *text)
{
	struct open_call *entry = container_of(observer, struct open_call, observer);
	struct open_access *access = &rpc_of(entry->call)->open_access;

	(void)status;
	(void)text;
	list_remove(&entry->node);
	if (list_is_empty(&access->calls))
		loop_timer_stop(&access->timer);
}

static struct open_call *entry_of(const struct call *call)
{
	struct call_observer *observer = call_observer(call, on_end);

	return observer ? container_of(observer, struct open_call, observer) : NULL;
}

static struct open_call *entry_new(struct call *call, const struct open_call_rule *rule,
				   struct bytes message)
{
	struct open_access *access = &rpc_of(call)->open_access;
	struct open_call *entry = arena_new(call_arena(call), struct open_call);

	if (!entry)
		return NULL;
	*entry = (struct open_call){.observer.on_end = on_end, .call = call, .rule = rule};
	if (call_method(call)->kind != METHOD_BIDI_STREAM)
		entry->request = message;
	call_observe(call, &entry->observer);
	list_append(&access->calls, &entry->node);
	identify(entry); /* If this fails, the first check tries again. */
	entry->was_authorized = entry->user;
	if (!access->timer.loop)
		loop_timer_start(call_loop(call), &access->timer, OPEN_ACCESS_CHECK_MS,
				 OPEN_ACCESS_CHECK_MS);
	return entry;
}

void open_access_track(struct call *call, struct bytes message)
{
	const struct open_call_rule *rule = rule_of(call);
	struct open_call *entry = rule ? entry_of(call) : NULL;

	if (!rule)
		return;
	if (entry)
		identify(entry);
	else if (!entry_new(call, rule, message))
		call_fail(call, fault(ERR_NOMEM, "the permissions of an open call"));
}

/* The caller is about to send new data, so it cannot wait for the next interval. */
void open_access_check(struct call *call)
{
	struct open_call *entry = entry_of(call);

	if (entry && !check(entry))
		call_finish(call, STATUS_UNAVAILABLE, "kedge: cannot check the permissions; retry");
}

void open_access_init(struct open_access *access)
{
	list_init(&access->calls);
	access->timer.fn = on_timer;
}
