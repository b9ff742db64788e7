/* SPDX-License-Identifier: Apache-2.0 */
/* join_proxy.h - gives `kedge join` the proxy options that the server will use.
 *
 * Each option comes from its flag, else from its ETCD_* variable, else from the configuration file
 * of the installed service.  Threads: call it once, before other threads start. */
#ifndef SHIM_APP_RUNTIME_JOIN_PROXY_H
#define SHIM_APP_RUNTIME_JOIN_PROXY_H

#include "sync/enrol/name.h"

/* url and credentials_file are the flags' values, or NULL.  A config_file that does not exist is
 * ignored.  False: the proxy URL is invalid. */
bool join_proxy_configure(const char *url, const char *credentials_file, const char *config_file,
			  char problem[ENROL_PROBLEM_BYTES]);

#endif
