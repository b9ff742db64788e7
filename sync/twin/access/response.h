/* SPDX-License-Identifier: Apache-2.0 */
/* response.h - decides from the start of an API server's response whether a session begins.
 * Pure. */
#ifndef SYNC_TWIN_ACCESS_RESPONSE_H
#define SYNC_TWIN_ACCESS_RESPONSE_H

#include "sync/twin/access/request.h"

enum access_response {
	ACCESS_RESPONSE_INCOMPLETE,
	ACCESS_RESPONSE_ACCEPTED,
	ACCESS_RESPONSE_REFUSED
};

/* `received` is all that has arrived.  If is_final is set, the result is never INCOMPLETE.  For a
 * refusal, the error has the API server's status and message. */
enum access_response access_response_check(enum access_verb verb, struct bytes received,
					   bool is_final, struct access_error *error);

#endif
