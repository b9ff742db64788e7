/* SPDX-License-Identifier: Apache-2.0 */
/* credentials.h - certificates for both ends of a link.
 *
 * Ownership: what is given is the caller's to release; the texts of a link_credentials are freed,
 * and the key wiped, by credentials_free().
 * Threads: io's, or before it runs. */
#ifndef SYNC_LINK_CREDENTIALS_H
#define SYNC_LINK_CREDENTIALS_H

#include "sync/link/link.h"

/* Gets the current certificates from the owner.  The caller frees them, also after a failure. */
bool credentials_fetch(struct links *links, struct link_credentials *ret_texts, char *why);
/* Whether the port can be served with those that there are. */
bool port_renew(struct links *links, char problem[LINK_PROBLEM_BYTES]);
/* For the port's next handshake, with a reference; the context is the links. */
struct ssl_ctx_st *port_next_ssl(void *context);
void port_forget_ssl(struct links *links);
void credentials_free(struct link_credentials *texts);

#endif
