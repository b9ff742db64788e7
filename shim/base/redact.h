/* SPDX-License-Identifier: Apache-2.0 */
/* redact.h - removes the user name and password from proxy URLs before they are displayed.
 *
 * Both functions work in place and return the new size, which is never larger.  Threads: any. */
#ifndef SHIM_BASE_REDACT_H
#define SHIM_BASE_REDACT_H

#include <stddef.h>

/* Replaces "user:password" before the host with asterisks.  The scheme may be missing. */
size_t redact_url(char *url, size_t size);
/* Redacts the value of every assignment such as HTTPS_PROXY=URL or --sync-proxy=URL in a text. */
size_t redact_proxy_settings(char *text, size_t size);

#endif
