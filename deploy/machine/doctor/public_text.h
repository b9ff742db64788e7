/* SPDX-License-Identifier: Apache-2.0 */
/* public_text.h - removes from a message what must not leave the site.
 *
 * Messages of the server and about its configuration can quote values, keys and URLs with
 * passwords.  The result has "..." in place of quoted text, of words with an "@", and of words
 * with a slash that are not known to be files.  Pure; any thread. */
#ifndef DEPLOY_MACHINE_DOCTOR_PUBLIC_TEXT_H
#define DEPLOY_MACHINE_DOCTOR_PUBLIC_TEXT_H

#define PUBLIC_TEXT_BYTES 1024

/* Returns `ret_text`. */
const char *public_text(const char *text, const char *data_dir, char ret_text[PUBLIC_TEXT_BYTES]);

#endif
