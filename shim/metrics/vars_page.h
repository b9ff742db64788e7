/* SPDX-License-Identifier: Apache-2.0 */
/* vars_page.h - /debug/vars, with those of etcd's variables that apply to this process.
 *
 * Threads: any.  Errors: false if there is not enough memory. */
#ifndef SHIM_METRICS_VARS_PAGE_H
#define SHIM_METRICS_VARS_PAGE_H

#include "shim/base/buffer.h"

bool vars_page_write(struct buffer *out);

#endif
