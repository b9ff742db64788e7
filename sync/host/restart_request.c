/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/restart_request.h"

#include "shim/base/log.h"
#include "shim/base/small_file.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

void restart_request_write(void)
{
	const char *directories = getenv("RUNTIME_DIRECTORY");
	char path[PATH_MAX];

	if (!directories)
		return;
	snprintf(path, sizeof(path), "%.*s/restart-controllers", (int)strcspn(directories, ":"),
		 directories);
	if (!small_file_replace(path, BYTES_LITERAL("The site has lost data.\n"), 0600))
		log_warn("cannot request a restart of kube-controller-manager",
			 LOG_STRING("path", path), LOG_STRING("why", strerror(errno)));
}
