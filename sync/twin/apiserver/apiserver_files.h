/* SPDX-License-Identifier: Apache-2.0 */
/* apiserver_files.h - the directory of an API server, with its certificates and its kubeconfig.
 *
 * The certificates are those of shim/net/cert_dir.h, so they never expire.  A directory is locked
 * while it is open.  A temporary one is removed when it is closed; if its process was killed, it is
 * removed when the same user next opens one.
 * Ownership: apiserver_files_open() .. apiserver_files_close().
 * Errors: an exit status; the message goes to stderr. */
#ifndef SYNC_TWIN_APISERVER_APISERVER_FILES_H
#define SYNC_TWIN_APISERVER_APISERVER_FILES_H

#include <limits.h>
#include <stdbool.h>

#define APISERVER_KUBECONFIG "admin.conf"
#define APISERVER_ADMIN "admin"			/* .crt and .key */
#define APISERVER_SIGNER "service-account" /* .crt and .key, for tokens */
#define APISERVER_EGRESS_CLIENT "client"  /* .crt and .key */
#define APISERVER_PATH_BYTES (PATH_MAX + 32)

struct apiserver_files {
	char dir[PATH_MAX]; /* absolute; "": it is not open */
	int lock_fd;
	bool is_temporary;
};

/* dir: NULL for a temporary directory. */
int apiserver_files_open(struct apiserver_files *files, const char *dir);
/* Creates the certificates that are missing or lack the host, and rewrites the kubeconfig. */
int apiserver_files_write(const struct apiserver_files *files, const char *context_name,
			  const char *host, const char *url);
const char *apiserver_files_path(const struct apiserver_files *files, const char *name,
				 char ret_path[APISERVER_PATH_BYTES]);
void apiserver_files_close(struct apiserver_files *files);

#endif
