/* SPDX-License-Identifier: Apache-2.0 */
/* writer_pulse.h - lets any thread find out whether the store's writer makes progress. */
#ifndef SHIM_STORE_WRITER_PULSE_H
#define SHIM_STORE_WRITER_PULSE_H

#include "shim/base/pulse.h"

struct store;

/* It is valid until store_close(), and idle while the writer has no thread. */
struct pulse *store_writer_pulse(const struct store *store);

#endif
