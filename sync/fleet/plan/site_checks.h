/* SPDX-License-Identifier: Apache-2.0 */
/* site_checks.h - reasons, beyond single objects, why a site cannot take a revision.
 *
 * Each function returns false and a message if the site is blocked.  Pure. */
#ifndef SYNC_FLEET_PLAN_SITE_CHECKS_H
#define SYNC_FLEET_PLAN_SITE_CHECKS_H

#include "shim/store/store.h"
#include "sync/fleet/records/revision.h"

/* The minor version of the newest node, or 0.  An apiserver is at least as new as that node. */
int site_minor_version(const struct range_result *nodes);
/* A site without a readable version passes. */
bool site_check_version(int site_minor, int fleet_minor, char ret_message[FLEET_MESSAGE_BYTES]);

/* Whether the hub replicates the namespaces of the receipt and of all objects. */
bool site_check_namespaces(const struct rules *rules, const char *namespaces,
			   const struct fleet_revision *revision, const char *site,
			   char ret_message[FLEET_MESSAGE_BYTES]);

/* Delivered Secrets are not encrypted.  An apiserver that encrypts Secrets and lacks the provider
 * `identity` can no longer list any Secrets once it has such a value.
 * The hub holds Secrets that aesgcm or KMS encrypted, so a twin without Secrets passes only if the
 * hub holds no changes of the site. */
bool site_check_encryption(const struct range_result *secrets, bool has_held_at_hub,
			   const char *site, char ret_message[FLEET_MESSAGE_BYTES]);

/* Whether other Services of the site use a cluster IP or node port of a Service of `target`.
 * `services` has object keys. */
bool site_check_addresses(const struct range_result *services, const struct fleet_revision *base,
			  const struct fleet_revision *target,
			  char ret_message[FLEET_MESSAGE_BYTES]);

#endif
