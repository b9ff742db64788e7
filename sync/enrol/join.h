/* SPDX-License-Identifier: Apache-2.0 */
/* join.h - a site's half of identities: joining a hub with a token, and renewing what it got.
 *
 * In DATA_DIR/sync/ (mode 0700, files 0600), each file replaced as a whole and synced:
 *
 *	site.pem	all that the site is: name, profile, cluster and hubs as lines of text, then
 *			its private key, its certificate, and the CAs that it trusts
 *	joining.key	the key of a join under way, so that one that was cut off asks again with
 *			the same key and is answered again; gone when site.pem is there
 *
 * The key stays the same when a certificate is renewed, for the hub knows a site by it; a join
 * makes a new one, and so does the replacement of a member (site_keys.h).
 *
 * The clock of a site may be wrong.  Nothing here refuses because of it: the hub's certificate is
 * valid from 1970 on, and a certificate's time is judged by the hub's clock alone.  A clock that is
 * behind the last certificate only makes renewal due at each start.
 *
 * Ownership: enrol_self_open() .. enrol_self_close(); what is given out is copied.
 * Threads: any; calls that write wait for the disk, the others do not.
 * Errors: in problem[] cause and mend.
 * Limits: sync/core/limits.h, ENROL_*. */
#ifndef SYNC_ENROL_JOIN_H
#define SYNC_ENROL_JOIN_H

#include "sync/enrol/hub.h"
#include "sync/enrol/token.h"

/* One call of Enrol at the address, over TLS to a server with the name LINK_SERVER_NAME whose
 * certificate comes from ca_pem.  An error: problem[] has the hub's words, or why it was not
 * reached. */
typedef enum err enrol_call_fn(const char *address, struct bytes ca_pem, struct bytes request,
			       struct buffer *answer, char problem[ENROL_PROBLEM_BYTES]);

/* --- joining ---------------------------------------------------------------------------------- */

struct join_options {
	const char *data_dir; /* made when missing */
	bool replace;	      /* though the folder is a site already */
	bool pins_addresses;  /* The operator chose them at the site (address_book.h). */
	int64_t now_s;
	enrol_call_fn *call; /* tried with each address of the token until one answers */
};

/* Blocks for as long as the calls do.  MEMBER_NOT_FOUND: the hub has refused the token. */
enum err enrol_join(const struct join_options *options, const struct token *token,
		    char problem[ENROL_PROBLEM_BYTES]);
/* Completes a join that was interrupted after it had saved the identity. */
enum err enrol_join_clean_up(const char *data_dir, char problem[ENROL_PROBLEM_BYTES]);

/* A site whose hub has moved: where it is reached now, by preference; certificates stay. */
enum err enrol_move(const char *data_dir, const char *const *addresses, size_t count,
		    char problem[ENROL_PROBLEM_BYTES]);

/* --- being a site ----------------------------------------------------------------------------- */

struct enrol_identity {
	char name[ENROL_NAME_BYTES_MAX + 1];
	bool is_shared; /* The profile shared, which only stored data has.  It does not sync. */
	struct site cluster;
	char hubs[ENROL_ADDRESSES_MAX][ENROL_ADDRESS_BYTES_MAX + 1]; /* by preference */
	size_t hub_count;
	int64_t issued_s; /* by the hub's clock */
	int64_t expires_s;
};

struct enrol_self;

/* A folder that never joined is no error: *ret_self is NULL then. */
enum err enrol_self_open(const char *data_dir, struct enrol_self **ret_self,
			 char problem[ENROL_PROBLEM_BYTES]);
void enrol_self_close(struct enrol_self *self);

void enrol_self_identity(struct enrol_self *self, struct enrol_identity *ret_identity);
bool enrol_self_credentials(struct enrol_self *self, struct enrol_credentials *ret_credentials);

/* Is it time to renew?  When a third of the certificate's life is left, when it has expired, or
 * when the clock is behind its beginning, so that nobody can tell.  By a clock that is years ahead
 * it is due for ever: who asks has to pause (sync/host/renewal.h). */
bool enrol_self_is_due(struct enrol_self *self, int64_t now_s);
/* Whether the hub has the certificate, by its serial number, that it had when this site got its
 * own.  The first that is seen is known. */
bool enrol_self_knows_hub(struct enrol_self *self, const char *serial);
void enrol_self_note_hub(struct enrol_self *self, const char *serial);
/* The request of a call of Enrol; needs no certificate that is still valid. */
enum err enrol_self_request(struct enrol_self *self, struct buffer *request,
			    char problem[ENROL_PROBLEM_BYTES]);
/* Checks the answer and puts it in force, on the disk and here. */
enum err enrol_self_take(struct enrol_self *self, struct bytes answer,
			 char problem[ENROL_PROBLEM_BYTES]);
/* Reads site.pem again if `kedge join` has replaced it; changed: the site is another one. */
enum err enrol_self_refresh(struct enrol_self *self, bool *ret_changed,
			    char problem[ENROL_PROBLEM_BYTES]);

#endif
