/* SPDX-License-Identifier: Apache-2.0 */
/* guards.h - selects the checks of client writes that a server's role calls for. */
#ifndef SHIM_APP_SERVE_GUARDS_H
#define SHIM_APP_SERVE_GUARDS_H

#include "shim/app/runtime/program.h"

/* Sets the store's checks, and creates program->keeper for a site, a hub or a pair. */
enum err guards_configure(struct program *program, struct store_config *config);

#endif
