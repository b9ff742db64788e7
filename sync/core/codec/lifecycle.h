/* SPDX-License-Identifier: Apache-2.0 */
/* lifecycle.h - reads the fields by which Kubernetes decides to delete an object or its data.
 *
 * A value that is encrypted, or is no object, has none of these fields.
 *
 * Ownership: results point into the value and the arena.  Pure.  Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_CODEC_LIFECYCLE_H
#define SYNC_CORE_CODEC_LIFECYCLE_H

#include "sync/core/codec/object.h"

/* The annotation of a kept volume (sync/core/ledger/kept_volume.h), with its expiry in RFC 3339. */
#define KEPT_UNTIL_ANNOTATION "kedge.dev/kept-until"

struct object_reference {
	struct bytes api_version;
	struct bytes kind;
	struct bytes namespace; /* An owner is in its dependent's namespace, or in none. */
	struct bytes name;
	struct bytes uid;
	bool is_controller; /* of an owner */
};

struct lifecycle {
	struct bytes kind;
	struct bytes uid;
	struct bytes namespace;
	struct bytes name;
	bool is_terminating; /* The object has a deletionTimestamp. */
	struct object_reference *owners;
	size_t owner_count;
	bool is_claim;	     /* The object is a PersistentVolumeClaim. */
	struct bytes volume; /* the name of the claim's volume, if it has one */
	/* Kubernetes deletes the object unless its namespace has one with this kind and name. */
	struct object_reference principal;

	/* These fields describe a PersistentVolume. */
	struct object_reference claim;
	struct bytes reclaim_policy; /* a part of the value */
	bool is_retained;	     /* The reclaim policy is Retain. */
	bool is_released;	     /* The phase is Released or Failed. */
	struct bytes kept_until;     /* the value of KEPT_UNTIL_ANNOTATION */
	bool is_installed;	     /* It belongs to a Helm release or a Placement. */
	/* The last writer of the reclaim policy wrote a whole manifest, not just that field. */
	bool has_policy_of_manifest;

	/* These fields describe a StatefulSet. */
	struct bytes *templates; /* the names of its volumeClaimTemplates */
	size_t template_count;
	int64_t first_ordinal;
	int64_t replicas;
	bool has_retention_policy; /* Its controller sets the owners of its claims. */
};

enum err lifecycle_read(struct bytes value, struct arena *arena, struct lifecycle *ret_lifecycle);
/* Whether the object is the claim of a Pod's generic ephemeral volume. */
bool lifecycle_is_ephemeral(const struct lifecycle *claim);
/* Copies the namespace, the name and the UID to the arena.  The copy has no type. */
enum err lifecycle_keep_reference(const struct object_reference *reference, struct arena *arena,
				  struct object_reference *ret_copy);

#endif
