/* SPDX-License-Identifier: Apache-2.0 */
/* helm_object.h - what the metadata of one object says about its part in a Helm release.  Pure. */
#ifndef SYNC_FLEET_HELM_HELM_OBJECT_H
#define SYNC_FLEET_HELM_HELM_OBJECT_H

#include "sync/fleet/edit/stored.h"

#define HELM_HOOK_ANNOTATION "kedge.dev/hook" /* "OPERATION RELEASE ID" */

enum helm_operation { HELM_NONE, HELM_INSTALL, HELM_UPGRADE, HELM_ROLLBACK, HELM_DELETE };

enum helm_role {
	HELM_UNRELATED,
	HELM_RECORD,	 /* of one revision of a release */
	HELM_RESOURCE,	 /* from a template; its annotations name the release */
	HELM_HOOK,	 /* only the record relates it to its release */
	HELM_DEFINITION, /* any other CustomResourceDefinition; it may come from crds/ */
};

struct helm_object {
	enum helm_role role;
	union {
		char release[FLEET_NAME_BYTES];		  /* of a record */
		char release_namespace[FLEET_NAME_BYTES]; /* of a resource */
		char kind[FLEET_NAME_BYTES];		  /* of a hook */
	};
	int64_t created_s; /* not set for a resource */
	int64_t version;   /* of a record */
	/* Of a record, the operation that is running.  Of a hook, the one in its annotation. */
	enum helm_operation operation;
	unsigned events;     /* of a hook: one bit for each operation that runs it */
	bool has_failed;     /* a record whose operation has failed */
	bool is_uninstalled; /* a record that --keep-history has left */
	bool is_unfinished;  /* a hook Job or Pod that has not succeeded */
	bool is_written_by_helm;
};

void helm_object_read(struct workspace *work, struct bytes key, const struct stored_object *object,
		      struct helm_object *ret_helm);
/* The last component of an object key. */
struct bytes helm_object_name(struct bytes key);
/* Whether the name of one of the object's field managers contains the text. */
bool helm_object_has_manager(const struct stored_object *object, const char *text);
/* The value for HELM_HOOK_ANNOTATION.  It needs no escaping in JSON. */
struct bytes helm_hook_annotation(struct workspace *work, enum helm_operation operation,
				  const char *release, const char *id);

#endif
