/* SPDX-License-Identifier: Apache-2.0 */
/* site_fields.h - string fields of a delivered object that take their text from a site's values.
 *
 * The object's annotation is a JSON object that maps JSON Pointers to the names of values, as in
 * {"/spec/addresses/0":"POOL"}.  Messages are phrases that follow the object's key.
 * Ownership: results point into the value or the workspace.  Pure. */
#ifndef SYNC_FLEET_PLAN_SITE_FIELDS_H
#define SYNC_FLEET_PLAN_SITE_FIELDS_H

#include "sync/fleet/edit/stored.h"

#define SITE_FIELDS_ANNOTATION "kedge.dev/site-fields"
#define SITE_FIELDS_RECORD "kedge.dev/site-values" /* at the site: the used values, in JSON */

#define SITE_FIELDS_MAX 64		 /* of one object, which is copied once for each */
#define SITE_FIELD_BYTES_MAX (16 * 1024) /* of a value, so an object grows by about 1 MiB at most */

/* Static text that says why the annotation is not acceptable, or NULL. */
const char *site_fields_refusal(struct workspace *work, const struct stored_object *object);
/* The annotation, which the caller releases.  NULL if it is absent. */
json_t *site_fields_read(struct workspace *work, struct bytes value);
/* Replaces the annotation, or removes it if there are no fields. */
struct bytes site_fields_write(struct workspace *work, struct bytes value, const json_t *fields);
/* Adds the names of the values that the object uses to the JSON object `names`, as keys. */
void site_fields_names(struct workspace *work, struct bytes value, json_t *names);
/* `values` maps names to strings, and includes SITE_NAME.  Returns `value` itself if it has no site
 * fields.  Returns empty bytes and a message if it cannot be rendered with these values. */
struct bytes site_fields_render(struct workspace *work, struct bytes value, const json_t *values,
				char ret_message[FLEET_MESSAGE_BYTES]);
/* Renders with the values that the twin's object records.  Without them, returns `value`. */
struct bytes site_fields_as_delivered(struct workspace *work, struct bytes value,
				      struct bytes twin);

#endif
