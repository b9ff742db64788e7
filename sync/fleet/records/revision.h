/* SPDX-License-Identifier: Apache-2.0 */
/* revision.h - a revision: the objects of one Placement at one moment, named by their content.
 *
 * The name ignores status, generation and managedFields, so applying old manifests gives the old
 * name.  It includes UIDs, so an object that is deleted and created again gives a new name.
 * Ownership: a decoded revision owns its memory.  Pure. */
#ifndef SYNC_FLEET_RECORDS_REVISION_H
#define SYNC_FLEET_RECORDS_REVISION_H

#include "sync/fleet/objects/member.h"
#include "sync/fleet/objects/object_facts.h"

/* The argument is the sum of the hashes of all members. */
void revision_name(uint64_t sum, char ret_name[REVISION_NAME_BYTES]);

struct revision_object {
	struct bytes key;
	struct bytes value; /* without the status */
	uint64_t hash;
	struct object_facts facts;
};

struct fleet_revision {
	char name[REVISION_NAME_BYTES];
	struct revision_object *objects; /* in the order of their keys */
	size_t count;
	uint32_t content; /* the sum of `facts.content` of the objects that are not hooks */
};

extern const struct fleet_revision revision_empty;

/* One object of the fleet apiserver as it is stored in a revision.  The stored form of a revision
 * is these entries, one after the other in any order. */
struct bytes revision_encode_object(struct workspace *work, struct bytes key, struct bytes value);
/* The stored form of all objects.  They need not be in order. */
struct bytes revision_encode(struct workspace *work, const struct fleet_revision *revision);
/* One allocation, which free() releases.  NULL: the bytes are damaged, or memory ran out. */
struct fleet_revision *revision_decode(struct bytes encoded);

/* These three combine the objects of other revisions.  The result is not sorted. */
struct fleet_revision revision_begin(struct workspace *work, size_t capacity);
void revision_add(struct fleet_revision *revision, const struct revision_object *object);
struct fleet_revision revision_finish(struct fleet_revision revision);

const struct revision_object *revision_find(const struct fleet_revision *revision,
					    struct bytes key);
const struct revision_object *revision_find_identity(const struct fleet_revision *revision,
						     uint32_t identity);
/* Whether the revision has an object with the same key and UID. */
bool revision_has_same(const struct fleet_revision *revision, const struct revision_object *object);
bool revision_has_release(const struct fleet_revision *revision, uint32_t release);
/* The object's value with the site's values and automatic addresses that the twin has. */
struct bytes revision_as_delivered(struct workspace *work, const struct revision_object *object,
				   struct bytes twin);
/* The CustomResourceDefinition of the object, or empty bytes if the revision has none. */
struct bytes revision_definition_of(struct workspace *work, const struct fleet_revision *revision,
				    struct bytes key);

#endif
