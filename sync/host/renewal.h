/* SPDX-License-Identifier: Apache-2.0 */
/* renewal.h - when a site asks its hub for a new certificate.
 *
 * When it is due by the site's date, or when there is no link for a while: by the hub's clock, or
 * after a change there, it may be void without the site knowing, and the hub's answer says what is
 * wrong.  Pauses between tries grow.  They end at once when the date is set or the machine has
 * slept, and when the link has other words for why it is down: the network came, or the hub.
 *
 * Pure: time is given.  now_ms never jumps; wall_ms is the date and may.
 * Ownership: zeroed memory is a site that has just started. */
#ifndef SYNC_HOST_RENEWAL_H
#define SYNC_HOST_RENEWAL_H

#include "shim/base/err.h"
#include "sync/enrol/name.h"
#include "sync/link/link.h"

#define RENEWAL_PAUSE_MS_MIN 10000
#define RENEWAL_PAUSE_MS_MAX 600000
#define RENEWAL_REFUSED_MS 1800000 /* while the hub refuses both the link and the renewal */
#define RENEWAL_AGAIN_MS INT64_C(86400000) /* after one that went well; by a wrong date it is due */
#define RENEWAL_PATIENCE_MS 60000	   /* without a link */

struct renewal {
	bool is_running;
	bool has_begun;			   /* the next two are known */
	int64_t date_ms;		   /* the date less the clock that does not jump */
	int64_t linked_ms;		   /* when there was a link last */
	int64_t tried_ms;		   /* the last try, ... */
	int64_t from_ms;		   /* ... and when the next one may be */
	int64_t pause_ms;		   /* after the last failure; 0: it went well */
	bool was_refused;		   /* by the hub, in words of its own */
	bool was_revoked;		   /* ... and the site needs a new token */
	bool is_unstored;		   /* the hub has renewed it, but the disk has failed */
	char problem[ENROL_PROBLEM_BYTES]; /* of the last try; "": none */
	char words[LINK_PROBLEM_BYTES];	   /* of the link, as seen last */
	bool has_new_words;		   /* since the last try */
	char said[LINK_PROBLEM_BYTES];	   /* by renewal_say() */
};

struct renewal_seen {
	int64_t now_ms;
	int64_t wall_ms;
	bool is_due; /* by the date */
	bool is_linked;
	bool is_refused;   /* links_are_refused() */
	const char *words; /* why there is no link; or what renewal_say() made of it */
};

/* To be called each second; ret_jumped: the date was set, or the machine slept. */
bool renewal_is_wanted(struct renewal *renewal, const struct renewal_seen *seen, bool *ret_jumped);
void renewal_begin(struct renewal *renewal, int64_t now_ms);
/* ERR_TIMEOUT: no hub was reached.  False: the same as last time, nothing for the log. */
bool renewal_end(struct renewal *renewal, int64_t now_ms, enum err e, const char *problem);

/* Why there is no link, by all that is known; expires_s: of the certificate.  Valid until the next
 * call. */
const char *renewal_say(struct renewal *renewal, int64_t wall_s, int64_t expires_s);

#endif
