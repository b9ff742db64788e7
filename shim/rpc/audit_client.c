/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/audit_client.h"

#include "shim/base/plain.h"
#include "shim/base/x509_name.h"
#include "shim/rpc/loopback_client.h"

#define GROUPS_BYTES_MAX (2 * KIB)
#define DETAIL_BYTES_MAX (4 * KIB)
#define DETAIL_NAME_BYTES_MAX 256 /* longer keys and role names are truncated */

/* --- who the client is ------------------------------------------------------------------------ */

static const char *groups_of(const struct call_peer *peer, struct arena *arena)
{
	struct buffer groups = BUFFER_INIT(GROUPS_BYTES_MAX);
	const char *text;

	if (peer->certificate)
		x509_organizations(peer->certificate, &groups);
	text = groups.size ? arena_text(arena, buffer_bytes(&groups)) : "";
	buffer_fini(&groups);
	return text;
}

/* The strings are copied, because the connection may close before the entry is written.  `user` is
 * NULL if authentication is disabled, and has no revision if the client did not authenticate. */
static bool describe_client(struct call *call, const struct asker *user,
			    struct audit_entry *ret_entry)
{
	const struct call_peer peer = call_peer(call);
	struct arena *arena = call_arena(call);
	struct audit_entry entry = {
		.source = arena_text(arena, bytes_of_string(peer.address)),
		.certificate = arena_text(
			arena, bytes_of_string(peer.common_name ? peer.common_name : "")),
		.groups = groups_of(&peer, arena),
	};

	if (!entry.source || !entry.certificate || !entry.groups)
		return false;
	if (user ? user->revision != 0 : *entry.certificate != 0) {
		entry.user = user ? user->name : entry.certificate;
		entry.authenticated_by = user && peer.token ? "token" : "certificate";
	}
	*ret_entry = entry;
	return true;
}

/* A write without a user succeeds only while authentication is disabled. */
bool audit_client_of_write(struct call *call, struct audit_entry *ret_entry)
{
	const struct rpc_write *write = call_state(call);

	if (loopback_is_from_server(call)) {
		*ret_entry = (struct audit_entry){
			.user = "kedge", .authenticated_by = "server", .source = "local"};
		return true;
	}
	return describe_client(call, write->asker.revision ? &write->asker : NULL, ret_entry);
}

static bool describe_requester(struct call *call, struct audit_entry *ret_entry)
{
	struct asker user = {.name = ""};
	const struct permission *may;

	if (!principal_users(rpc_of(call), &may) && !principal_is_required(may))
		return describe_client(call, NULL, ret_entry);
	if (principal_of(call, call_arena(call), &user))
		user = (struct asker){.name = ""};
	return describe_client(call, &user, ret_entry);
}

/* --- what the request changes ----------------------------------------------------------------- */

static void add_name(struct buffer *detail, const char *label, struct bytes name)
{
	bool is_long = name.size > DETAIL_NAME_BYTES_MAX;

	buffer_append_format(detail, "%s ", label);
	plain_append(detail, PLAIN_WORD,
		     bytes_of(name.data, is_long ? DETAIL_NAME_BYTES_MAX : name.size));
	if (is_long)
		buffer_append(detail, BYTES_LITERAL("..."));
}

static void add_range(struct buffer *detail, ProtobufCBinaryData key, ProtobufCBinaryData end)
{
	add_name(detail, "key", bytes_of(key.data, key.len));
	if (end.len)
		add_name(detail, ", range end", bytes_of(end.data, end.len));
}

static void detail_user_add(const void *message, struct buffer *detail)
{
	const Etcdserverpb__AuthUserAddRequest *request = message;

	if (request->options && request->options->no_password)
		buffer_append(detail, BYTES_LITERAL("no password"));
}

static void detail_grant_role(const void *message, struct buffer *detail)
{
	const Etcdserverpb__AuthUserGrantRoleRequest *request = message;

	add_name(detail, "role", bytes_of_string(request->role));
}

static void detail_revoke_role(const void *message, struct buffer *detail)
{
	const Etcdserverpb__AuthUserRevokeRoleRequest *request = message;

	add_name(detail, "role", bytes_of_string(request->role));
}

static void detail_grant_permission(const void *message, struct buffer *detail)
{
	static const char *const types[] = {"read", "write", "readwrite"};
	const Etcdserverpb__AuthRoleGrantPermissionRequest *request = message;
	unsigned type;

	if (!request->perm)
		return;
	type = (unsigned)request->perm->permtype;
	buffer_append_format(detail, "%s, ",
			     type < sizeof(types) / sizeof(*types) ? types[type] : "unknown type");
	add_range(detail, request->perm->key, request->perm->range_end);
}

static void detail_revoke_permission(const void *message, struct buffer *detail)
{
	const Etcdserverpb__AuthRoleRevokePermissionRequest *request = message;

	add_range(detail, request->key, request->range_end);
}

/* Verbs are etcdctl's commands.  Field 1 of each request, if it has one, is the user or role. */
static const struct audited_change {
	const char *method;
	const char *verb;
	const ProtobufCMessageDescriptor *type;
	void (*detail)(const void *request, struct buffer *detail);
} changes[] = {
#define TYPE(name) &etcdserverpb__auth_##name##_request__descriptor
	{"AuthEnable", "auth enable", TYPE(enable), NULL},
	{"AuthDisable", "auth disable", TYPE(disable), NULL},
	{"UserAdd", "user add", TYPE(user_add), detail_user_add},
	{"UserDelete", "user delete", TYPE(user_delete), NULL},
	{"UserChangePassword", "user passwd", TYPE(user_change_password), NULL},
	{"UserGrantRole", "user grant-role", TYPE(user_grant_role), detail_grant_role},
	{"UserRevokeRole", "user revoke-role", TYPE(user_revoke_role), detail_revoke_role},
	{"RoleAdd", "role add", TYPE(role_add), NULL},
	{"RoleDelete", "role delete", TYPE(role_delete), NULL},
	{"RoleGrantPermission", "role grant-permission", TYPE(role_grant_permission),
	 detail_grant_permission},
	{"RoleRevokePermission", "role revoke-permission", TYPE(role_revoke_permission),
	 detail_revoke_permission},
#undef TYPE
};

static const struct audited_change *change_of(const struct method *method)
{
	if (strcmp(method->service, "etcdserverpb.Auth") != 0)
		return NULL;
	for (size_t i = 0; i < sizeof(changes) / sizeof(*changes); i++)
		if (!strcmp(changes[i].method, method->name))
			return &changes[i];
	return NULL;
}

/* The request is decoded as its handler decodes it, so the entry names what is really changed.  A
 * malformed request has no object. */
static enum err describe_change(struct arena *arena, const struct audited_change *change,
				struct bytes message, struct audit_entry *entry)
{
	const ProtobufCFieldDescriptor *name =
		protobuf_c_message_descriptor_get_field(change->type, 1);
	struct buffer detail = BUFFER_INIT(DETAIL_BYTES_MAX);
	struct codec codec = CODEC_INIT(arena);
	ProtobufCMessage *request;
	enum err e = codec_unpack(&codec, change->type, message, &request);

	entry->verb = change->verb;
	if (e)
		return e == ERR_MALFORMED ? ERR_OK : e;
	if (name)
		entry->object = bytes_of_string(*(char **)(void *)((char *)request + name->offset));
	if (change->detail)
		change->detail(request, &detail);
	entry->detail = detail.size ? arena_text(arena, buffer_bytes(&detail)) : "";
	buffer_fini(&detail);
	return entry->detail ? ERR_OK : ERR_NOMEM;
}

/* --- the result ------------------------------------------------------------------------------- */

struct attempt {
	struct call_observer observer;
	struct audit_entry entry;
	bool is_submitted; /* the writer's result counts, not the end of the call */
};

static void on_end(struct call_observer *observer, enum status status, const char *text)
{
	struct attempt *attempt = container_of(observer, struct attempt, observer);

	if (attempt->is_submitted)
		return;
	if (status != STATUS_OK)
		attempt->entry.result = *text ? text : "the client canceled the request";
	audit_put(&attempt->entry);
}

static struct attempt *attempt_of(const struct call *call)
{
	struct call_observer *observer = call_observer(call, on_end);

	return observer ? container_of(observer, struct attempt, observer) : NULL;
}

bool audit_client_begin(struct call *call, struct bytes message)
{
	const struct audited_change *change = change_of(call_method(call));
	struct attempt *attempt;

	if (!change)
		return true;
	attempt = arena_new(call_arena(call), struct attempt);
	if (!attempt || !describe_requester(call, &attempt->entry) ||
	    describe_change(call_arena(call), change, message, &attempt->entry)) {
		call_fail(call, fault(ERR_NOMEM, "the audit entry of %s", change->verb));
		return false;
	}
	attempt->observer.on_end = on_end;
	call_observe(call, &attempt->observer);
	return true;
}

void audit_client_forwarded(struct call *call)
{
	if (attempt_of(call))
		call_observe(call, NULL);
}

void audit_client_submitted(struct call *call)
{
	struct attempt *attempt = attempt_of(call);

	if (attempt)
		attempt->is_submitted = true;
}

/* After ERR_NOT_LEADER the request goes to the new leader, which records it. */
void audit_client_applied(struct call *call, enum err e)
{
	struct attempt *attempt = attempt_of(call);

	if (!attempt)
		return;
	call_observe(call, NULL);
	attempt->entry.result = e ? err_text(e) : NULL;
	if (e != ERR_NOT_LEADER || call_is_ended(call))
		audit_put(&attempt->entry);
}
