/* SPDX-License-Identifier: Apache-2.0 */
/* advice.h - makes the commands that a message suggests work at a hub with several sites.
 *
 * Threads: any. */
#ifndef SYNC_INSPECT_ADVICE_H
#define SYNC_INSPECT_ADVICE_H

#define ADVICE_BYTES 1024 /* several sentences */

/* Adds --site to each command between backticks that acts on one site and names none.  A site
 * accepts the flag with its own name too.  Returns `room`, or `text` if `site` is not the name of a
 * site or the result is too long. */
const char *advice_for_site(const char *text, const char *site, char room[ADVICE_BYTES]);

#define ADVICE(text, site) advice_for_site(text, site, (char[ADVICE_BYTES]){0})

#endif
