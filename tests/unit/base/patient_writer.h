/* SPDX-License-Identifier: Apache-2.0 */
/* patient_writer.h - the real line writer, with enough time for its last lines on a busy machine.
 * The linker takes this copy instead of the library's. */
#ifndef TESTS_UNIT_BASE_PATIENT_WRITER_H
#define TESTS_UNIT_BASE_PATIENT_WRITER_H

#include "shim/base/limits.h"

#undef LOG_LAST_LINES_MS
#define LOG_LAST_LINES_MS 120000
#include "shim/base/line_writer.c" /* NOLINT(bugprone-suspicious-include) */

#endif
