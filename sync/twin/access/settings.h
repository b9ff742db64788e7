/* SPDX-License-Identifier: Apache-2.0 */
/* settings.h - the options for a site's calls to its own API server.  Pure values. */
#ifndef SYNC_TWIN_ACCESS_SETTINGS_H
#define SYNC_TWIN_ACCESS_SETTINGS_H

#include "sync/apiclient/connection.h"
#include "sync/twin/access/request.h"

#include <limits.h>

struct access_settings {
	struct access_policy policy;
	struct api_server server;
	bool is_server_set;	  /* `server` is not just the default. */
	bool has_credential;	  /* sync-api-credential */
	char token_dir[PATH_MAX]; /* If it is empty, the token comes from the store. */
};

#endif
