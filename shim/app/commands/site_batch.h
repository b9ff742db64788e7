/* SPDX-License-Identifier: Apache-2.0 */
/* site_batch.h - input and output of `kedge site add --from` and `kedge site remove --unused`.
 *
 * Each function returns an exit status. */
#ifndef SHIM_APP_COMMANDS_SITE_BATCH_H
#define SHIM_APP_COMMANDS_SITE_BATCH_H

#include "shim/app/cli/invocation.h"
#include "sync/enrol/hub.h"

/* The caller calls enrol_batch_fini(), also after an error. */
int site_batch_read(const struct invocation *call, struct enrol_batch *batch);
/* Labels the invited sites, and prints the token even if that fails. */
int site_batch_finish(const struct invocation *call, const struct enrol_invitation *invitation,
		      struct bytes token, const char *valid);
int site_batch_print_removed(const struct invocation *call, const struct enrol_batch *batch);

#endif
