/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/undo/object_edit.h"

#include "sync/fleet/edit/stored_path.h"

#include <assert.h>

enum { FIELD_STATUS = 3, STATUS_PHASE = 1, SPEC_POLICY = 5 };

struct bytes object_edit_text(struct workspace *work, struct bytes value, const char *path,
			      uint32_t number, const char *text)
{
	const char *dot = strrchr(path, '.');
	struct bytes field = BYTES_LITERAL("");
	struct stored_object object;

	assert(dot);
	if (!stored_open(work, value, &object))
		return value;
	if (text && object.type.format == OBJECT_PROTO)
		field = workspace_field(work, number, bytes_of_string(text));
	else if (text)
		field = workspace_format(work, "\"%s\":\"%s\"", dot + 1, text);
	return stored_path_set(work, object.value, path, field);
}

struct bytes object_edit_policy(struct workspace *work, struct bytes value, const char *policy)
{
	return object_edit_text(work, value, "spec.persistentVolumeReclaimPolicy", SPEC_POLICY,
				policy);
}

struct bytes object_edit_annotation(struct workspace *work, struct bytes value, const char *name,
				    const char *text)
{
	struct stored_object object;
	struct stored_edit edit;

	if (!stored_open(work, value, &object))
		return value;
	edit = stored_edit_copy(work, &object);
	stored_edit_annotate(&edit, name, bytes_of_string(text));
	return stored_edit_finish(&edit);
}

struct bytes object_edit_phase(struct workspace *work, struct bytes value, const char *phase)
{
	struct stored_object object;

	if (!stored_open(work, value, &object))
		return value;
	return stored_path_set(
		work, object.value, "status",
		object.type.format == OBJECT_PROTO
			? workspace_field(
				  work, FIELD_STATUS,
				  workspace_field(work, STATUS_PHASE, bytes_of_string(phase)))
			: workspace_format(work, "\"status\":{\"phase\":\"%s\"}", phase));
}
