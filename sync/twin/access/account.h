/* SPDX-License-Identifier: Apache-2.0 */
/* account.h - the token and the CA with which a site calls its own API server.
 *
 * They are read for each session, so a new token needs no reload.  Errors go to the hub, and never
 * contain any part of the token.
 *
 * Ownership: pass a zeroed account, and call access_account_fini() also after a failure. */
#ifndef SYNC_TWIN_ACCESS_ACCOUNT_H
#define SYNC_TWIN_ACCESS_ACCOUNT_H

#include "sync/twin/access/request.h"
#include "sync/twin/access/token_files.h"

#include <openssl/ssl.h>

struct access_account {
	struct buffer token;
	SSL_CTX *tls; /* for a client that trusts only the CA */
};

/* `secret` is the stored value of the Secret, or empty if there is none. */
bool access_account_from_secret(struct access_account *account, struct bytes secret,
				struct access_error *error);
/* Reads the files token and ca.crt. */
bool access_account_from_directory(struct access_account *account, struct token_files **files,
				   const char *directory, struct access_error *error);
void access_account_fini(struct access_account *account);

#endif
