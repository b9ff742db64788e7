/* SPDX-License-Identifier: Apache-2.0 */
/* encoding.h - turns the bytes of a file that a person has saved into text.
 *
 * A file is UTF-16 if it begins with a byte order mark of UTF-16, as PowerShell and Excel write it.
 * Any other file is taken as UTF-8, and its reader decides which bytes are valid.
 * Threads: any. */
#ifndef SHIM_BASE_ENCODING_H
#define SHIM_BASE_ENCODING_H

#include "shim/base/buffer.h"

/* Converts the contents to UTF-8 without a byte order mark, and clears its temporary copies.
 * Returns false, and changes nothing, if UTF-16 is malformed or contains a NUL character, if the
 * result exceeds the buffer's maximum, or if memory runs out. */
bool encoding_decode(struct buffer *text);

/* Removes a byte order mark of UTF-8.  This is for a part of a file, and for text that must be in
 * UTF-8, for example because systemd reads it too. */
struct bytes encoding_skip_mark(struct bytes text);

#endif
