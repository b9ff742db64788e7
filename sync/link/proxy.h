/* SPDX-License-Identifier: Apache-2.0 */
/* proxy.h - decides whether connections to a hub go through an HTTP proxy, and through which one.
 *
 * The option sync-proxy takes precedence; its value "none" forces a direct connection.  Without the
 * option, HTTPS_PROXY or https_proxy applies, unless NO_PROXY or no_proxy lists the hub.  Like the
 * environment, the options hold for the whole process, so that joins, certificate renewals, witness
 * requests and the link all take the same route.
 *
 * Threads: proxy_configure() before other threads start; the rest from any thread.
 * Errors: no text contains the user name or password.  An unusable setting is an error and never
 * results in a direct connection. */
#ifndef SYNC_LINK_PROXY_H
#define SYNC_LINK_PROXY_H

#include <stdbool.h>

#define PROXY_ADDRESS_BYTES 264	    /* a host name of 253 characters and a port */
#define PROXY_CREDENTIALS_BYTES 1024 /* user:password */
#define PROXY_PROBLEM_BYTES 384

struct proxy {
	const char *source;		   /* the option or variable that selected the proxy */
	char address[PROXY_ADDRESS_BYTES]; /* host:port; empty for a direct connection */
	char credentials[PROXY_CREDENTIALS_BYTES]; /* user:password, or empty */
};

/* Sets the options sync-proxy and sync-proxy-credentials-file; NULL or "" means unset.  The strings
 * are not copied. */
void proxy_configure(const char *url, const char *credentials_file);
/* Returns why the value is not valid for sync-proxy, or NULL if it is valid. */
const char *proxy_check_option(const char *url);

/* Reads the credentials file on each call, so a new password needs no restart. */
bool proxy_select(const char *host, int port, struct proxy *ret_proxy,
		  char problem[PROXY_PROBLEM_BYTES]);

#endif
