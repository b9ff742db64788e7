/* SPDX-License-Identifier: Apache-2.0 */
/* member.h - decides to which Placement an object of the fleet apiserver belongs.  Pure. */
#ifndef SYNC_FLEET_OBJECTS_MEMBER_H
#define SYNC_FLEET_OBJECTS_MEMBER_H

#include "sync/core/rules/rules.h"
#include "sync/fleet/helm/helm_object.h"

/* Why no site gets an object. */
enum member_omission {
	OMISSION_NONE,
	OMISSION_PEOPLE, /* it is a binding with new people; its other subjects are delivered */
	OMISSION_NOT_ADOPTED, /* its Placement needs spec.adoptReleases */
	OMISSION_API_SERVICE, /* it is an APIService that no site may get */
	OMISSION_RULES,
	OMISSION_UNPLACED,
	OMISSIONS
};

struct member_warning {
	enum member_omission omission;
	char placement[FLEET_NAME_BYTES];
};

/* What the controller remembers about one object of the fleet apiserver. */
struct fleet_member {
	char placement[FLEET_NAME_BYTES];     /* "": the object is not delivered */
	char excluded_from[FLEET_NAME_BYTES]; /* the Placement, if the sync rules exclude it */
	uint64_t hash; /* of the key and of what the revision's name covers */
	int64_t generation;
	bool is_terminating;
	bool is_orphaning;	   /* it is being deleted with --cascade=orphan */
	bool has_custom_finalizer; /* one that is not Kubernetes' own */
	bool binds_people;	   /* see site_access.h; false with SITE_ACCESS_ANNOTATION */
	const char *refusal;	   /* why no revision may contain it, or NULL; a static text */

	/* For adoption and warnings. */
	bool is_candidate; /* a user has created it, and has not labeled it none */
	bool has_label;
	bool is_of_flux; /* it is part of an installation of Flux, which may be for the fleet */
	bool is_unmarked_api_service;  /* it may be delivered, but lacks the annotation for that */
	enum member_omission omission; /* that applies in any Placement */
	struct helm_object helm;

	/* The controller sets these. */
	int64_t create_revision;
	struct member_warning warning;
};

void revision_classify(struct workspace *work, const struct rules *rules, struct bytes key,
		       struct bytes value, struct fleet_member *ret_member);
/* The name of the Placement that would deliver the object, which need not exist; or empty. */
struct bytes member_placement(struct workspace *work, struct bytes key,
			      const struct stored_object *object);
uint64_t member_hash(struct workspace *work, struct bytes key, const struct stored_object *object);
uint64_t member_hash_of_value(struct workspace *work, struct bytes key, struct bytes value);

#endif
