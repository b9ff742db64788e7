/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/last_failure.h"

#include "shim/base/small_file.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NAME "last-failure"

void last_failure_save(const char *cause)
{
	const char *directories = getenv("RUNTIME_DIRECTORY");
	char path[PATH_MAX];

	if (!directories || directories[0] != '/')
		return;
	snprintf(path, sizeof(path), "%.*s/" NAME, (int)strcspn(directories, ":"), directories);
	if (cause)
		small_file_replace(path, bytes_of_string(cause), 0600);
	else
		unlink(path);
}

void last_failure_load(const char *directory, char ret_cause[PROBLEM_BYTES])
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" NAME, directory ? directory : "");
	if (!directory || small_file_read(path, ret_cause, PROBLEM_BYTES) < 0)
		ret_cause[0] = 0;
}
