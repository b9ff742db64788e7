/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/undo/pod_claims.h"

#include "shim/base/slice.h"
#include "sync/core/object/object_json.h"

bool pod_uses_claim(const json_t *pod, const char *claim)
{
	const json_t *volume;
	size_t i;

	if (object_json_is(pod, "status.phase", "Succeeded") ||
	    object_json_is(pod, "status.phase", "Failed"))
		return false;
	json_array_foreach(object_json_at(pod, "spec.volumes"), i, volume)
	{
		struct bytes rest = bytes_of_string(claim);

		if (object_json_is(volume, "persistentVolumeClaim.claimName", claim))
			return true;
		if (object_json_at(volume, "ephemeral") &&
		    slice_skip(&rest, object_json_text(pod, "metadata.name")) &&
		    slice_skip(&rest, "-") && slice_is(rest, object_json_text(volume, "name")))
			return true;
	}
	return false;
}
