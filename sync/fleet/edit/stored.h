/* SPDX-License-Identifier: Apache-2.0 */
/* stored.h - reads, edits and builds Kubernetes objects in the form in which apiservers store them.
 *
 * Edits replace whole columns (sync/core/codec/object.h), so all other bytes stay as an apiserver
 * wrote them.  Protobuf and JSON are supported, and stored_open() converts CBOR to JSON.
 * Ownership: results point into the value and the workspace.  Pure. */
#ifndef SYNC_FLEET_EDIT_STORED_H
#define SYNC_FLEET_EDIT_STORED_H

#include "sync/core/codec/template_generation.h"
#include "sync/core/object/object_json.h"
#include "sync/fleet/workspace.h"

/* Field numbers of ObjectMeta. */
enum {
	METADATA_NAME = 1,
	METADATA_NAMESPACE = 3,
	METADATA_UID = 5,
	METADATA_GENERATION = 7,
	METADATA_CREATED = 8,
	METADATA_DELETED = 9,
	METADATA_GRACE = 10,
	METADATA_LABELS = 11,
	METADATA_ANNOTATIONS = 12,
	METADATA_FINALIZERS = 14,
};

struct stored_object {
	struct bytes value;
	struct object object; /* has no columns if the value is not readable */
	struct object_type type;
};

/* false: the value is encrypted, or has another encoding. */
bool stored_open(struct workspace *work, struct bytes value, struct stored_object *ret_object);

/* Whether the column belongs to the field, and to `sub` unless that is NULL. */
bool stored_column_in(const struct column_id *id, const char *field, const char *sub);
/* The first column of the field that has a value, or NULL. */
const struct column *stored_column(const struct stored_object *object, const char *field,
				   const char *sub);
const struct column *stored_column_by_id(const struct stored_object *object,
					 const struct column_id *id);
/* The value of a label or an annotation; `map` is "labels" or "annotations". */
struct bytes stored_entry(struct workspace *work, const struct stored_object *object,
			  const char *map, const char *name);
/* The same as a number; 0 if it is absent, negative or malformed. */
int64_t stored_annotation_number(struct workspace *work, const struct stored_object *object,
				 const char *name);
int64_t stored_generation(const struct stored_object *object);
bool stored_is_terminating(const struct stored_object *object);
/* Whether the column is the managedFields entry of a writer of the status. */
bool stored_is_status_manager(const struct column_id *id);
/* The content of a protobuf column, or of a message's field; empty if there is none. */
struct bytes stored_proto_field(struct bytes message, uint32_t number);

/* The object as kubectl shows it, or NULL.  The caller releases it. */
json_t *stored_json(struct bytes value);
/* A value in JSON or CBOR, with all its fields so that it can be written back; or NULL. */
json_t *stored_json_parse(struct bytes value);
struct bytes stored_json_print(struct workspace *work, const json_t *object);
/* The value of a quantity such as "100m" or "2Gi". */
double stored_quantity(const char *text);

/* --- editing ---------------------------------------------------------------------------------- */

struct stored_edit {
	struct workspace *work;
	struct object_type type;
	struct column *columns;
	size_t count;
	size_t capacity;
};

/* Begins with the object's type and no columns. */
struct stored_edit stored_edit_empty(struct workspace *work, const struct stored_object *object);
/* Begins with all of the object's columns. */
struct stored_edit stored_edit_copy(struct workspace *work, const struct stored_object *object);
void stored_edit_add(struct stored_edit *edit, const struct column *column);
/* Replaces all columns of the field with one, which includes the field's name or tag. */
void stored_edit_set(struct stored_edit *edit, const char *field, const char *sub,
		     struct bytes column);
/* An empty value removes the annotation.  In JSON, name and value must need no escaping. */
void stored_edit_annotate(struct stored_edit *edit, const char *name, struct bytes value);
void stored_edit_set_generation(struct stored_edit *edit, int64_t generation);
void stored_edit_set_created(struct stored_edit *edit, int64_t now_ms);
/* Starts a deletion that the object's finalizers complete, or the kubelet of a Pod. */
void stored_edit_set_deleted(struct stored_edit *edit, int64_t now_ms, int64_t grace_seconds);
/* Sets the finalizer with which the garbage collector keeps the object's dependents. */
void stored_edit_set_orphaning(struct stored_edit *edit);
struct bytes stored_edit_finish(struct stored_edit *edit);

/* Replaces a UID wherever it occurs, for example in a Job's selector. */
struct bytes stored_replace_uid(struct workspace *work, struct bytes value, struct bytes from,
				struct bytes to);
/* A UID that depends only on the seed. */
struct bytes stored_new_uid(struct workspace *work, struct bytes seed);

/* --- building, in protobuf -------------------------------------------------------------------- */

struct stored_parts {
	const char *api_version;
	const char *kind;
	struct bytes namespace;
	struct bytes name;
	struct bytes uid;
	int64_t generation;
	int64_t now_ms;
	struct bytes metadata; /* labels and annotations, from stored_map_entry() */
	struct bytes fields;   /* the fields that follow the metadata */
};

/* The entries of a map must be joined in the order of their names. */
struct bytes stored_map_entry(struct workspace *work, uint32_t number, const char *name,
			      struct bytes value);
struct bytes stored_build(struct workspace *work, const struct stored_parts *parts);
struct bytes stored_build_namespace(struct workspace *work, struct bytes name, struct bytes uid,
				    int64_t now_ms);

#endif
