/* SPDX-License-Identifier: Apache-2.0 */
/* get.h - `kedge get`: lists Kubernetes objects from the twins of all sites, without an apiserver.
 *
 * The command reads the hub's store at one revision, and decodes one object at a time.  Its memory
 * grows with the number of sites, but not with the number of objects. */
#ifndef SYNC_TWIN_GET_GET_H
#define SYNC_TWIN_GET_GET_H

#include "shim/app/cli/invocation.h"

int get_run(const struct invocation *call);

#endif
