/* SPDX-License-Identifier: Apache-2.0 */
/* loss_note.h - a file in the data directory that says which data a start found missing.
 *
 * A server that has lost data still starts, and would look healthy.  It reports a problem while
 * this file exists, which is until an operator deletes it.
 *
 * Threads: one at a time.  Errors: a line in the log. */
#ifndef SHIM_BASE_LOSS_NOTE_H
#define SHIM_BASE_LOSS_NOTE_H

#define LOSS_NOTE_NAME "kedge.loss"
/* Begins a line about certificates or sites, which another database does not bring back. */
#define LOSS_NOTE_IDENTITY "identity: "

/* Adds a line, unless the file has it already. */
void loss_note_add(const char *data_dir, const char *line);
/* The same for an entry of a long list.  It leaves space for other lines. */
void loss_note_add_detail(const char *data_dir, const char *line);
/* Updates the lines that end with the name of a file that was renamed. */
void loss_note_rename(const char *data_dir, const char *old_name, const char *new_name);
/* Removes all lines except those with LOSS_NOTE_IDENTITY.  The caller syncs the directory. */
void loss_note_forget_database(const char *data_dir);

#endif
