/* SPDX-License-Identifier: Apache-2.0 */
/* stop_signals.h - the signals that the server's main thread waits for.
 *
 * The server ends its own run, for a restart or after a fault, with a separate signal.  With
 * SIGTERM, it could not tell whether an operator has asked it to stop at the same time. */
#ifndef SHIM_APP_RUNTIME_STOP_SIGNALS_H
#define SHIM_APP_RUNTIME_STOP_SIGNALS_H

/* Call it before any thread starts, so that every thread inherits the mask. */
void stop_signals_block(void);
/* Returns SIGHUP, SIGINT or SIGTERM, or 0 after stop_signals_end_run(). */
int stop_signals_wait(void);
/* Any thread may call it, any number of times. */
void stop_signals_end_run(void);
/* Call it before a restart, which a pending signal of this run would end. */
void stop_signals_drop_own(void);

#endif
