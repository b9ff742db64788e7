/* SPDX-License-Identifier: Apache-2.0 */
/* problem.h - the message for an operator that a function returns together with its error code.
 *
 * Such a function has a parameter `char problem[PROBLEM_BYTES]`.  All modules use this size, so one
 * buffer can be passed through any of them. */
#ifndef SHIM_BASE_PROBLEM_H
#define SHIM_BASE_PROBLEM_H

#include "shim/base/err.h"

#define PROBLEM_BYTES 512

/* Formats the message, truncating it if necessary, and returns e. */
enum err problem_say(char problem[PROBLEM_BYTES], enum err e, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

#endif
