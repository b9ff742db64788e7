/* SPDX-License-Identifier: Apache-2.0 */
/* serve.h - `kedge serve`: starts the components bottom-up (store, watch hub, RPC, server, loop),
 * waits for a signal or a fault, and stops them in reverse order.
 *
 * Threads: the calling thread waits for the signals. */
#ifndef SHIM_APP_SERVE_SERVE_H
#define SHIM_APP_SERVE_SERVE_H

int serve_main(int arg_count, char **args);

#endif
