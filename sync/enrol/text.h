/* SPDX-License-Identifier: Apache-2.0 */
/* text.h - lines "name: value", as in sites.txt and at the head of site.pem.  Internal to
 * sync/enrol.
 *
 * Pure.  Errors: false, when a text has not the form or does not fit. */
#ifndef SYNC_ENROL_TEXT_H
#define SYNC_ENROL_TEXT_H

#include "shim/base/buffer.h"
#include "shim/base/time_text.h"
#include "sync/core/rules/rules.h"

/* Cuts the next line off, without its newline and the white space around it; false at the end. */
bool line_next(struct bytes *text, struct bytes *ret_line);
/* Cuts a line at its first colon. */
bool line_split(struct bytes line, struct bytes *ret_name, struct bytes *ret_value);

bool take_text(struct bytes text, char *to, size_t to_bytes); /* ends it with NUL */
bool put_hex(struct buffer *text, const char *name, struct bytes value);
bool take_hex(struct bytes text, uint8_t *to, size_t size);
bool put_time(struct buffer *text, const char *name, int64_t time_s);
bool take_time(struct bytes text, int64_t *ret_time_s);
bool take_profile(struct bytes text, bool *ret_is_shared);

#endif
