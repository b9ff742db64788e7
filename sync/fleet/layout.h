/* SPDX-License-Identifier: Apache-2.0 */
/* layout.h - the keys and limits of fleet delivery.  docs/internals/fleet.md describes the values.
 *
 * An "object key" is relative to a registry, as in "deployments/shop/web". */
#ifndef SYNC_FLEET_LAYOUT_H
#define SYNC_FLEET_LAYOUT_H

#define FLEET_KEYS "/sites.fleet/"
#define FLEET_OBJECTS FLEET_KEYS "registry/"	/* the fleet apiserver's objects */
#define FLEET_REVISIONS FLEET_KEYS "revisions/" /* PLACEMENT/REVISION, and its parts below */
#define FLEET_ROLLOUTS FLEET_KEYS "rollouts/"	/* PLACEMENT */
#define FLEET_REPLACED FLEET_KEYS "replaced/"	/* PLACEMENT/SITE/HASH/OBJECT-KEY */
#define FLEET_REMOVALS FLEET_KEYS "removals/" /* PLACEMENT */
#define FLEET_INSTALLED FLEET_KEYS "installed/" /* PLACEMENT/SITE */
#define FLEET_VALUES FLEET_KEYS "values/" /* PLACEMENT/SITE */
#define FLEET_RULES FLEET_KEYS "rules" /* the rule file of `kedge fleet serve` */
#define FLEET_ROLES FLEET_KEYS "roles" /* "on" or "off" */
#define FLEET_VERSION FLEET_KEYS "version" /* that the fleet apiserver runs as, such as "1.37" */
#define FLEET_TWINS "/sites/"			/* SITE/registry/OBJECT-KEY */

#define PLACEMENT_KEYS "kedge.dev/placements/"
#define PLACEMENT_DEFINITION "apiextensions.k8s.io/customresourcedefinitions/placements.kedge.dev"
#define RECEIPT_NAMESPACE "kedge-system"
#define RECEIPT_KEYS "replicasets/" RECEIPT_NAMESPACE "/"

#define PLACEMENT_LABEL "kedge.dev/placement"
#define BUILT_IN_LABEL "kedge.dev/built-in" /* on the roles and the policy of the fleet */
#define SITE_ACCESS_ANNOTATION "kedge.dev/site-access" /* on a binding; the value is "true" */
#define PLACEMENT_STATE_LABEL "placement.kedge.dev/" /* on a Site; the Placement's name follows */
#define UNENCRYPTED_ANNOTATION "kedge.dev/unencrypted-secrets" /* on a Site; the value is "allow" */

#define FLEET_NAME_BYTES 64	/* a label value, and a NUL */
#define REVISION_NAME_BYTES 11	/* ten hexadecimal digits, and a NUL */
#define FLEET_MESSAGE_BYTES 512 /* longer messages are cut */

#define PLACEMENT_STAGES_MAX 17		       /* 16, and one for the remaining sites */
#define REVISION_OBJECTS_MAX 2000	       /* each costs one byte of memory for each site */
#define REVISION_BYTES_MAX (16 * 1024 * 1024)  /* revisions in use are kept in memory */
#define REVISION_HISTORY 10		       /* kept for sites that are restored from a backup */
#define FLEET_TXN_OBJECTS_MAX 50	       /* two writes each; etcd accepts 128 */
#define FLEET_TXN_BYTES_MAX (512 * 1024)       /* a larger object is written alone */
#define FLEET_READ_RANGES_MAX 120	       /* in one transaction; etcd accepts 128 */
#define FLEET_READ_BYTES_MAX (64 * 1024 * 1024) /* of one answer; a batch of the largest objects */
#define FLEET_WORK_BYTES_MAX (256 * 1024 * 1024) /* several copies of the largest revision */

#endif
