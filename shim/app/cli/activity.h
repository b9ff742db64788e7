/* SPDX-License-Identifier: Apache-2.0 */
/* activity.h - a progress line on a terminal for commands that read or write a whole database.
 *
 * The line shows the bytes that the process has read and written, and the elapsed time.  Nothing is
 * printed unless stderr is a terminal.
 * Threads: the main thread calls these; a thread of its own redraws the line in between. */
#ifndef SHIM_APP_CLI_ACTIVITY_H
#define SHIM_APP_CLI_ACTIVITY_H

/* title: "Saving the snapshot"; it must stay valid until activity_stop(). */
void activity_start(const char *title);
/* Erases the line. */
void activity_stop(void);

#endif
