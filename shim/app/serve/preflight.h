/* SPDX-License-Identifier: Apache-2.0 */
/* preflight.h - finds what a start would refuse in a configuration that config_load() accepted.
 *
 * Files are read by the same functions as in a start.  Steps that would create a file or listen are
 * predicted instead.  Nothing is written, no port is taken and nothing is sent, apart from name
 * lookups.  A server may run with the same configuration, so ports and locks in use are no finding.
 * Whoever adds a refusal to serve_up() adds it here and to tests/commandline/agreement.py.
 * Threads: main, before there are others.  The call lowers the log's verbosity and, for
 * run-as-owner, changes the user of the process. */
#ifndef SHIM_SERVE_PREFLIGHT_H
#define SHIM_SERVE_PREFLIGHT_H

#include "shim/config/config.h"

void preflight_check(const struct config *config, struct findings *findings);

#endif
