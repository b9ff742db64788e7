/* SPDX-License-Identifier: Apache-2.0 */
/* preflight_internal.h - what the parts of the preflight check share. */
#ifndef SHIM_APP_SERVE_PREFLIGHT_INTERNAL_H
#define SHIM_APP_SERVE_PREFLIGHT_INTERNAL_H

#include "shim/app/serve/preflight.h"

#include <limits.h>

struct preflight {
	const struct config *config;
	struct findings *findings;
};

/* --- preflight.c ------------------------------------------------------------------------------ */

void preflight_refuse(const struct preflight *preflight, enum config_option option,
		      const char *format, ...) __attribute__((format(printf, 3, 4)));

/* --- preflight_paths.c ------------------------------------------------------------------------ */

/* Makes the path absolute and resolves symbolic links in the part of it that exists. */
void preflight_resolve_path(const char *path, char ret_path[PATH_MAX]);

/* Each of these predicts whether the server could create or use the path, and reports it if not. */
bool preflight_directory(const struct preflight *preflight, enum config_option option,
			 const char *path, bool must_be_writable);
void preflight_log_file(const struct preflight *preflight, enum config_option option,
			const char *path);
void preflight_socket_file(const struct preflight *preflight, enum config_option option,
			   const char *path);

/* --- preflight_listeners.c -------------------------------------------------------------------- */

/* Checks all listen addresses and the control socket.  Returns whether a listener uses TLS. */
bool preflight_listeners(const struct preflight *preflight);

#endif
