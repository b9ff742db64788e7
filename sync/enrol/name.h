/* SPDX-License-Identifier: Apache-2.0 */
/* name.h - what a site may be called, and how a hub is addressed.
 *
 * A name is a DNS label: it becomes part of keys (/sites/NAME/), of a certificate, of host names.
 * An address is host:port or [v6]:port.
 * Pure.  Errors: false, and in problem[] what is wrong and what would be right. */
#ifndef SYNC_ENROL_NAME_H
#define SYNC_ENROL_NAME_H

#include "shim/base/bytes.h"
#include "shim/base/problem.h"
#include "sync/core/limits.h"

#define ENROL_PROBLEM_BYTES PROBLEM_BYTES

bool site_name_is_valid(struct bytes name, char problem[ENROL_PROBLEM_BYTES]);
bool hub_address_is_valid(struct bytes address, char problem[ENROL_PROBLEM_BYTES]);
/* A twin's records begin with its name and a slash.  The records of a pair and of the shared sites
 * begin with a reserved name. */
bool site_name_is_reserved(const char *name);

static inline const char *enrol_profile_name(bool is_shared)
{
	return is_shared ? "shared" : "twin";
}

#endif
