/* SPDX-License-Identifier: Apache-2.0 */
/* preflight.h - finds what a start would refuse in a configuration that config_load() accepted.
 *
 * Files are read by the same functions as in a start.  Steps that would create a file or listen are
 * predicted instead.  Nothing is written, no port is taken and nothing is sent, apart from name
 * lookups.  A server may run with the same configuration, so ports and locks in use are no finding.
 * A new refusal in serve_start() also needs a check here and in tests/cli/agreement.py.
 * Threads: main, before there are others.  The call lowers the log's verbosity and, for
 * run-as-owner, changes the user of the process. */
#ifndef SHIM_APP_SERVE_PREFLIGHT_H
#define SHIM_APP_SERVE_PREFLIGHT_H

#include "shim/app/config/config.h"

void preflight_check(const struct config *config, struct findings *findings);

#endif
