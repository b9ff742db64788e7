/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/objects/object_facts.h"

#include "shim/base/crc32c.h"
#include "sync/fleet/edit/stored_path.h"
#include "sync/fleet/objects/automatic_addresses.h"
#include "sync/fleet/objects/member.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/fleet/plan/site_fields.h"

static const char *annotation(struct workspace *work, const struct stored_object *object,
			      const char *name)
{
	return (const char *)WORKSPACE_JOIN(work, stored_entry(work, object, "annotations", name))
		.data;
}

/* The text is "OPERATION RELEASE SOURCE". */
static void read_cause(struct bytes text, struct object_facts *facts)
{
	if (slice_skip(&text, "install "))
		facts->cause = CAUSE_INSTALL;
	else if (slice_skip(&text, "upgrade ") || slice_skip(&text, "rollback "))
		facts->cause = CAUSE_UPGRADE;
	else if (slice_skip(&text, "delete "))
		facts->cause = CAUSE_DELETE;
	else
		return;
	facts->source = crc32c(0, text);
	facts->release = crc32c(0, bytes_of(text.data, strcspn((const char *)text.data, " ")));
}

static uint32_t content_of(struct workspace *work, struct bytes key,
			   const struct stored_object *object, const struct object_facts *facts)
{
	const char *pod = key_starts_with(key, "jobs/") ? "spec.template.spec" : "spec";
	struct bytes value = stored_replace_uid(work, object->value, object->object.uid,
						stored_new_uid(work, key));
	struct stored_object plain;

	/* The name and the labels of a hook often differ in each run. */
	if (facts->is_hook_run)
		return crc32c(facts->source, stored_path_get(work, value, pod));
	if (key_starts_with(key, SERVICE_KEYS))
		value = automatic_addresses_hide(work, value);
	stored_open(work, value, &plain);
	return (uint32_t)member_hash(work, key, &plain);
}

static struct object_facts facts_of(struct workspace *work, struct bytes key,
				    const struct stored_object *object)
{
	const char *events = annotation(work, object, "helm.sh/hook");
	struct object_facts facts = {
		.identity = crc32c(crc32c(0, key), object->object.uid),
		.release = crc32c(
			0, bytes_of_string(annotation(work, object, "meta.helm.sh/release-name"))),
		.install_events = (strcasestr(events, "pre-install") ? BEFORE_INSTALL : 0U) |
				  (strcasestr(events, "post-install") ? AFTER_INSTALL : 0U),
		.is_hook = events[0] != 0,
		.is_pre_hook = strcasestr(events, "pre-") != NULL,
		.has_site_fields = annotation(work, object, SITE_FIELDS_ANNOTATION)[0] != 0,
	};

	if (facts.is_hook)
		read_cause(bytes_of_string(annotation(work, object, "kedge.dev/hook")), &facts);
	facts.is_hook_run = facts.cause && object_kind_has(key, KIND_RUNS_ONCE);
	facts.prepares_upgrade =
		object_kind_has(key, KIND_RUNS_ONCE) &&
		(!facts.cause ||
		 (facts.cause == CAUSE_UPGRADE &&
		  (strcasestr(events, "pre-upgrade") || strcasestr(events, "pre-rollback"))));
	facts.is_delete_hook =
		facts.cause ? facts.cause == CAUSE_DELETE : strcasestr(events, "-delete") != NULL;
	facts.shows_release = facts.release && !facts.is_hook &&
			      !object_kind_has(key, KIND_NEVER_DELETED) &&
			      !annotation(work, object, "helm.sh/resource-policy")[0];
	facts.content = content_of(work, key, object, &facts);
	return facts;
}

bool object_facts_read(struct bytes key, struct bytes value, struct object_facts *ret_facts)
{
	struct stored_object object;
	struct workspace work;

	workspace_init(&work);
	stored_open(&work, value, &object);
	*ret_facts = facts_of(&work, key, &object);
	workspace_fini(&work);
	return !work.failed;
}
