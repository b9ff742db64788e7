/* SPDX-License-Identifier: Apache-2.0 */
/* peer.h - who is at the other end of a link, and which protocol of frames it speaks.
 *
 * Ownership: nothing is kept.  Threads: any. */
#ifndef SYNC_LINK_PEER_H
#define SYNC_LINK_PEER_H

#include "sync/link/link.h"

#include <grpc/grpc.h>

struct x509_st;

#define LINK_PROTOCOL_KEY "kedge-link-protocol" /* of the header that says it */
#define LINK_KEPT_KEY "kedge-link-kept" /* a response header: the connection may be used again */

/* Whose a certificate is, or the verified one of a dialled call; false where it names nobody. */
bool peer_of_certificate(struct x509_st *certificate, struct link_peer *ret_peer);
bool peer_of_call(grpc_call *call, struct link_peer *ret_peer);
/* Writes a serial number of struct link_peer.  On failure, ret_serial is unchanged. */
bool peer_read_serial(struct x509_st *certificate, char *ret_serial);
/* The number under LINK_PROTOCOL_KEY, 0 where there is none. */
int protocol_of(const grpc_metadata_array *metadata);
grpc_metadata protocol_metadata(void);
extern const char protocol_text[];				 /* our number */
void protocol_problem(int theirs, char why[LINK_PROBLEM_BYTES]); /* as the hub tells it */

#endif
