/* SPDX-License-Identifier: Apache-2.0 */
/* redirect.h - redirects a request whose path has empty, "." or ".." segments, as Go's ServeMux
 * does.  A base URL often ends in a slash, so clients request paths such as "//health". */
#ifndef SHIM_RPC_REDIRECT_H
#define SHIM_RPC_REDIRECT_H

#include "shim/net/http.h"

/* Returns false, and leaves location empty, if the path is already clean, is too long, or has
 * unusual characters. */
bool redirect_is_due(const struct http_request *request, char location[HTTP_LOCATION_BYTES]);

#endif
