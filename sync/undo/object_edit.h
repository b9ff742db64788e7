/* SPDX-License-Identifier: Apache-2.0 */
/* object_edit.h - the edits of stored objects that keeping and restoring need.
 *
 * A value that cannot be read is returned unchanged.  Results are in the workspace.  Pure. */
#ifndef SYNC_UNDO_OBJECT_EDIT_H
#define SYNC_UNDO_OBJECT_EDIT_H

#include "sync/fleet/edit/stored.h"

/* On a restored claim, so that the site returns the volume to it.  The value is "true". */
#define UNDELETED_ANNOTATION "kedge.dev/undeleted"

/* Sets a string at a path such as "status.phase", whose protobuf field has this number.  The
 * field's parent must exist.  The text must need no escaping in JSON.  NULL removes the field. */
struct bytes object_edit_text(struct workspace *work, struct bytes value, const char *path,
			      uint32_t number, const char *text);
/* Sets the reclaim policy of a volume. */
struct bytes object_edit_policy(struct workspace *work, struct bytes value, const char *policy);
/* An empty text removes the annotation. */
struct bytes object_edit_annotation(struct workspace *work, struct bytes value, const char *name,
				    const char *text);
/* Replaces the whole status by one that has only a phase, which must be its field 1. */
struct bytes object_edit_phase(struct workspace *work, struct bytes value, const char *phase);

#endif
