/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/undo/volume_list.h"

#include "sync/core/engine/gate/survey.h"
#include "sync/core/engine/internal.h"
#include "sync/core/ledger/kept_volume.h"
#include "sync/fleet/edit/stored.h"

void volume_list_add(json_t *volumes, const char *site, struct bytes value)
{
	bool may_be_kept = value.size && memmem(value.data, value.size, KEPT_UNTIL_ANNOTATION,
						strlen(KEPT_UNTIL_ANNOTATION));
	json_t *json = may_be_kept ? stored_json(value) : NULL;
	json_t *until = json_object_get(object_json_at(json, "metadata.annotations"),
					KEPT_UNTIL_ANNOTATION);

	if (until && json_array_size(volumes) < VOLUME_LIST_MAX &&
	    object_json_is(json, "spec.persistentVolumeReclaimPolicy", "Retain"))
		json_array_append_new(
			volumes,
			json_pack("{s:s*,s:s,s:s++,s:s,s:O}", "site", site, "volume",
				  object_json_text(json, "metadata.name"), "claim",
				  object_json_text(json, "spec.claimRef.namespace"), "/",
				  object_json_text(json, "spec.claimRef.name"), "size",
				  object_json_text(json, "spec.capacity.storage"), "until", until));
	json_decref(json);
}

struct twin_listing {
	const char *site;
	json_t *volumes;
};

static bool add_row(void *context, const struct keys_row *row)
{
	const struct twin_listing *listing = context;

	if (row->live)
		volume_list_add(listing->volumes, listing->site, row->value);
	return true;
}

enum err volume_list_twin(struct engine *engine, const char *site, json_t *volumes)
{
	struct workspace work;
	struct bytes prefix;
	enum err e;

	workspace_init(&work);
	prefix = WORKSPACE_JOIN(&work, rules_registry(engine->config.ledger.rules),
				BYTES_LITERAL("persistentvolumes/"));
	e = work.failed ? fault(ERR_NOMEM, "a prefix")
			: survey_scan(engine, prefix, true, add_row,
				      &(struct twin_listing){site, volumes});
	workspace_fini(&work);
	return e;
}
