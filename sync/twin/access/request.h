/* SPDX-License-Identifier: Apache-2.0 */
/* request.h - what a site allows its hub to do with Pods, and the HTTP request that it builds.
 *
 * No byte from the hub reaches the API server unchecked.  Names must be DNS names, parameters and
 * headers come from fixed lists, and the values of parameters are encoded again.  Pure. */
#ifndef SYNC_TWIN_ACCESS_REQUEST_H
#define SYNC_TWIN_ACCESS_REQUEST_H

#include "shim/base/buffer.h"
#include "shim/base/problem.h"
#include "sync/core/limits.h"
#include "sync/core/message/access.h"

#include <http_parser.h>

enum access_level { ACCESS_LEVEL_OFF, ACCESS_LEVEL_LOGS, ACCESS_LEVEL_ALL };

struct access_policy {
	enum access_level level;
	char namespaces[COVER_BYTES_MAX + 1]; /* "shop,team-*"; an empty list allows nothing */
};

/* Why a session did not start, or ended early. */
struct access_error {
	unsigned status; /* of HTTP */
	char text[PROBLEM_BYTES];
	int cause_size;	    /* of the part of `text` before the remedy */
	const char *remedy; /* static; only access_unavailable() sets these two */
};

/* Fills in the error, and returns false. */
bool access_fail(struct access_error *error, unsigned status, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* The same for a fault in the site's set-up, which is also one of its problems. */
bool access_unavailable(struct access_error *error, const char *remedy, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

const char *access_verb_name(enum access_verb verb);
enum access_verb access_verb_parse(const char *name);
const char *access_level_name(enum access_level level);
enum access_level access_level_parse(const char *name); /* An unknown name means off. */

bool access_policy_allows(const struct access_policy *policy, enum access_verb verb,
			  struct bytes namespace, struct access_error *error);

bool access_request_fits(const struct access_request *request, struct access_error *error);
/* Appends only those lines that a site passes on.  Returns false if they do not fit. */
bool access_headers_filter(struct bytes headers, struct buffer *out);
/* Appends the request line and the headers.  The caller adds Host, Authorization and the empty
 * line.  The result has at most three times the size of the request, and 256 bytes more. */
bool access_request_build(const struct access_request *request, struct buffer *out,
			  struct access_error *error);

#endif
