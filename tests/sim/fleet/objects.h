/* SPDX-License-Identifier: Apache-2.0 */
/* objects.h - the Kubernetes objects of the fleet simulator, stored in protobuf.
 *
 * Every object except a Namespace has two fields, which are separate columns of the merge: two keys
 * of a ConfigMap, or the image and the replicas of a Deployment.  Reading and editing use no code
 * from sync/core/codec.  Results are in the workspace. */
#ifndef TESTS_SIM_FLEET_OBJECTS_H
#define TESTS_SIM_FLEET_OBJECTS_H

#include "sync/fleet/workspace.h"

#define PLACEMENTS 2
#define OBJECTS 10
#define FIELDS 2
#define VALUE_FORMAT "value-%d."

enum {
	GOOD_VALUES = 3,	  /* The fleet uses 1 to 3, so that old revisions come back. */
	IMAGE_FAILS = 7,	  /* The Deployment reports a failure. */
	IMAGE_HANGS = 8,	  /* The Deployment never becomes ready. */
	IMAGE_CUTS_LINK = 9,	  /* The site loses its network. */
	IMAGE_CRASHES = 10,	  /* The Deployment is ready only half of the time. */
	FIRST_LOCAL_VALUE = 1000, /* Each local edit has a value of its own. */
};

enum sim_kind { SIM_NAMESPACE, SIM_CONFIG_MAP, SIM_DEPLOYMENT };

struct catalog_entry {
	const char *key;
	enum sim_kind kind;
	int placement; /* the one that is named like its namespace */
	bool has_finalizer;
	bool is_movable; /* The operator may label it for the other Placement. */
};

/* Indexes in the catalog.  The database mounts a claim, and the settings have a chart's version. */
enum { SETTINGS = 2, WEB = 5, DATABASE = 6, TILL_SETTINGS = 8, TILL = 9 };

static inline int main_workload(int placement)
{
	return placement ? TILL : WEB;
}

extern const struct catalog_entry catalog[OBJECTS];
extern const char *const placement_names[PLACEMENTS];

enum sim_health { HEALTH_PROGRESSING, HEALTH_READY, HEALTH_FAILED };

struct sim_object {
	bool exists;
	bool is_terminating;
	bool is_site_owned; /* by the annotation */
	bool is_moved;	    /* by the label */
	bool is_of_chart;
	char uid[40];
	int fields[FIELDS];
	int selector; /* of a Deployment; no update can change it */
	int64_t generation;
	int64_t observed;
	enum sim_health health; /* of the present generation */
};

/* The index in the catalog, or -1. */
int object_index(struct bytes key);
struct sim_object object_decode(int index, struct bytes value);
/* Creates or updates the object as an apiserver does for the manager.  The status stays. */
struct bytes object_encode(struct workspace *work, int index, struct bytes old,
			   const struct sim_object *object, const char *manager, int64_t now_ms);
/* Sets the status of a Deployment or a receipt for its present generation. */
struct bytes object_with_status(struct workspace *work, struct bytes old, enum sim_health health);
struct bytes object_node(struct workspace *work, int minor);
/* The number in an entry of a ConfigMap, or 0. */
int object_data(struct bytes value, const char *name);

bool object_has_same_fields(const struct sim_object *a, const struct sim_object *b);

#endif
