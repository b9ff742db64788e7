/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/deleted.h"

#include "shim/base/slice.h"
#include "sync/core/codec/lifecycle.h"
#include "sync/core/ledger/stamper.h"
#include "sync/core/ledger/unsendable.h"
#include "sync/core/rules/local_rules.h"
#include "sync/core/rules/site_secrets.h"

#include <endian.h>
#include <sys/param.h>

#define ENTRY_BYTES_MIN KIB /* bounds the number of entries */

enum { FLAG_OWN = 1, FLAG_WITH_NAMESPACE = 2 };

/* --- what is kept ----------------------------------------------------------------------------- */

/* Kubernetes creates these again, although they may have no owner. */
static const char *const transient[] = {"events",
					"leases",
					"leasecandidates",
					"masterleases",
					"peerserverleases",
					"ipaddresses",
					"csinodes",
					"volumeattachments",
					"certificatesigningrequests",
					"podcertificaterequests",
					"storageversions",
					NULL};
/* These have data that their controller cannot create again. */
static const char *const precious[] = {"persistentvolumeclaims", "persistentvolumes", "secrets",
				       "configmaps", NULL};
/* These nearly always have a controller, which is assumed if they are encrypted. */
static const char *const controlled[] = {
	"pods", "replicasets", "controllerrevisions", "endpointslices", "services/endpoints", NULL};

static bool is_among(struct bytes resource, const char *const *names)
{
	while (*names && !slice_is(resource, *names))
		names++;
	return *names != NULL;
}

static bool mentions(struct bytes value, const char *text)
{
	return memmem(value.data, value.size, text, strlen(text));
}

/* Two controllers mark their objects with a label instead of an owner. */
static bool has_controller(struct bytes resource, struct bytes value,
			   const struct lifecycle *object)
{
	if (!object->name.size)
		return is_among(resource, controlled);
	for (size_t i = 0; i < object->owner_count; i++)
		if (object->owners[i].is_controller)
			return true;
	if (slice_is(resource, "services/endpoints"))
		return mentions(value, "endpoints.kubernetes.io/managed-by");
	return slice_is(resource, "apiregistration.k8s.io/apiservices") &&
	       mentions(value, "kube-aggregator.kubernetes.io/automanaged");
}

static bool is_worth_keeping(const struct rules_key *key, struct bytes value,
			     const struct lifecycle *object)
{
	struct bytes rest = value;

	if (!object->name.size && !slice_skip(&rest, "k8s:enc:"))
		return false;
	if (slice_is(key->resource, "configmaps") && slice_is(key->name, "kube-root-ca.crt"))
		return false;
	return is_among(key->resource, precious) || !has_controller(key->resource, value, object);
}

bool deleted_is_allowed(const struct ledger_config *config, const struct scope *scope,
			struct bytes site_rules, struct bytes key)
{
	const struct rules_key parts = scope_key(scope, key);
	struct local_rule rule;
	enum group group;

	if (!config->keep_deleted_ms || !parts.name.size || is_among(parts.resource, transient))
		return false;
	if (!config->is_hub)
		return true;
	if (slice_is(parts.resource, "secrets") && slice_is(parts.namespace, "kube-system") &&
	    site_secrets_is_credential(parts.name))
		return false;
	return scope_has(scope, key, &group) &&
	       !(local_rules_find(scope->view.rules, site_rules, key, &rule) &&
		 slice_is(rule.flow, "never"));
}

int64_t deleted_entry_bytes(const struct deleted_entry *entry)
{
	return (int64_t)MAX(entry->key.size + entry->value.size, ENTRY_BYTES_MIN);
}

/* --- writing ---------------------------------------------------------------------------------- */

static enum err read_namespace(const struct scope *scope, struct space_apply *apply,
			       struct arena *arena, struct deleted_entry *entry)
{
	const struct bytes parts[] = {rules_registry(scope->view.rules),
				      BYTES_LITERAL("namespaces/"),
				      scope_key(scope, entry->key).namespace};
	struct lifecycle namespace = {0};
	struct apply_row row;
	struct bytes key;
	enum err e;

	if (!slice_join(arena, parts, 3, &key))
		return fault(ERR_NOMEM, "the key of a namespace");
	e = space_get(apply, key, &row);
	if (!e && row.live)
		e = lifecycle_read(row.kv.value, arena, &namespace);
	entry->namespace_uid = namespace.uid;
	entry->is_with_namespace = namespace.is_terminating;
	return e;
}

static enum err put_entry(struct stamper *stamper, struct space_apply *apply,
			  const struct deleted_entry *entry)
{
	struct buffer buffer = BUFFER_INIT(STATE_VALUE_BYTES_MAX);
	bool fits = wire_put_number(&buffer, (uint64_t)entry->at_ms) &&
		    wire_put_number(&buffer,
				    (entry->is_own ? FLAG_OWN : 0) |
					    (entry->is_with_namespace ? FLAG_WITH_NAMESPACE : 0)) &&
		    wire_put_bytes(&buffer, entry->namespace_uid) &&
		    wire_put_bytes(&buffer, entry->value);

	atomic_fetch_add(&stamper->deleted.bytes, deleted_entry_bytes(entry));
	return record_put(apply, record_deleted(entry->revision, entry->key), &buffer, fits);
}

/* Until the next review makes space, the entries may take twice their share. */
static bool has_space(const struct deleted_usage *usage, const struct deleted_entry *entry)
{
	return entry->key.size <= SPACE_NAME_BYTES && entry->value.size <= ROW_BYTES_MAX &&
	       atomic_load(&usage->bytes) + deleted_entry_bytes(entry) <=
		       2 * deleted_share_bytes(usage);
}

enum err deleted_note(struct stamper *stamper, struct space_apply *apply, struct bytes key,
		      struct bytes value, bool is_own)
{
	const struct ledger_config *config = &stamper->config;
	const struct scope *scope = stamper->scope;
	const struct rules_key parts = scope_key(scope, key);
	struct deleted_entry entry = {space_revision(apply), key, .is_own = is_own, .value = value};
	struct lifecycle object;
	struct bytes site_rules;
	struct arena arena;
	bool has_rules = false;
	enum err e;

	if (!deleted_is_allowed(config, scope, BYTES_LITERAL(""), key) ||
	    !has_space(&stamper->deleted, &entry))
		return ERR_OK;
	/* The hybrid clock does not go back if this machine starts with an old date. */
	entry.at_ms = MAX(ledger_wall_ms(config), hlc_wall_ms(stamper->hlc.last));
	arena_init(&arena, KEY_ARENA_BYTES);
	e = lifecycle_read(value, &arena, &object);
	if (!e && is_worth_keeping(&parts, value, &object)) {
		if (config->is_hub)
			e = space_get_state(apply, record_named(LOCAL_RULES_RECORD), &has_rules,
					    &site_rules);
		if (!e && parts.namespace.size)
			e = read_namespace(scope, apply, &arena, &entry);
		if (!e && (!has_rules || deleted_is_allowed(config, scope, site_rules, key)))
			e = put_entry(stamper, apply, &entry);
	}
	arena_fini(&arena);
	return e;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* Leaves the entry as it is if the record is malformed. */
static void decode(struct bytes record, struct deleted_entry *entry)
{
	struct deleted_entry read = {.revision = entry->revision};
	struct wire wire = wire_of(record);
	uint64_t at_ms, flags;

	if (!wire_take_number(&wire, INT64_MAX / 2, &at_ms) ||
	    !wire_take_number(&wire, UINT64_MAX, &flags) ||
	    !wire_take_bytes(&wire, SIZE_MAX, &read.namespace_uid) ||
	    !wire_take_bytes(&wire, SIZE_MAX, &read.value))
		return;
	read.key = entry->key;
	read.at_ms = (int64_t)at_ms;
	read.is_own = flags & FLAG_OWN;
	read.is_with_namespace = flags & FLAG_WITH_NAMESPACE;
	*entry = read;
}

enum err deleted_get_value(struct space_reader *reader, struct arena *arena,
			   struct deleted_entry *entry)
{
	struct bytes record;
	enum err e =
		record_get(reader, record_deleted(entry->revision, entry->key), arena, &record);

	if (e)
		return e;
	decode(record, entry);
	return entry->value.size ? ERR_OK : ERR_AGAIN;
}

struct deleted_scanning {
	deleted_visit_fn *fn;
	void *context;
};

static bool visit(void *context, struct bytes name, struct bytes record)
{
	const struct deleted_scanning *scanning = context;
	const size_t head = record_deleted(0, bytes_of(NULL, 0)).size;
	struct deleted_entry entry = {0};
	uint64_t revision;

	if (name.size < head)
		return true;
	memcpy(&revision, name.data + head - sizeof(revision), sizeof(revision));
	entry.revision = (int64_t)be64toh(revision);
	entry.key = bytes_of(name.data + head, name.size - head);
	decode(record, &entry);
	return scanning->fn(scanning->context, &entry);
}

enum err deleted_scan(struct space_reader *reader, deleted_visit_fn *fn, void *context)
{
	return records_scan(reader, RECORD_DELETED, visit, &(struct deleted_scanning){fn, context});
}
