/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/problem.h"

#include <stdarg.h>
#include <stdio.h>

enum err problem_say(char problem[PROBLEM_BYTES], enum err e, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(problem, PROBLEM_BYTES, format, arguments);
	va_end(arguments);
	return e;
}
