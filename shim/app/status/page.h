/* SPDX-License-Identifier: Apache-2.0 */
/* page.h - the status page: one HTML answer from what status.h tells, without outside resources.
 *
 * It reads well without its style, by a screen reader and on a phone; the few lines of script only
 * fetch it anew.  Both are in page.css and page.js and become part of the program.
 * Errors: false, no memory or beyond the buffer's maximum. */
#ifndef SHIM_APP_STATUS_PAGE_H
#define SHIM_APP_STATUS_PAGE_H

#include "shim/base/buffer.h"

#include <jansson.h>

bool page_write(const json_t *status, struct buffer *out);
/* The page of one site, from the result of status_site_put(). */
bool page_write_site(const json_t *site, struct buffer *out);

/* As they stand between their tags, for the hashes of the Content-Security-Policy. */
struct bytes page_style(void);
struct bytes page_script(void);

#endif
