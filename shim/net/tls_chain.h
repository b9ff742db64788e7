/* SPDX-License-Identifier: Apache-2.0 */
/* tls_chain.h - whose certificate a client shows: the ways from it to a trusted one, as Go's
 * verifier finds them.
 *
 * etcd lets in who passes there.  OpenSSL alone judges otherwise: it follows one way and gives up
 * where two authorities bear one name, as in a rotation; it wants a root where an authority in
 * between is trusted; it looks at key usages that Go ignores.  Here each way is looked for, and
 * OpenSSL judges it by itself.  tests/etcd/certificates compares the two with some seventy clients.
 *
 * Pure.  Limits: CHAIN_SIGNATURES_MAX. */
#ifndef SHIM_NET_TLS_CHAIN_H
#define SHIM_NET_TLS_CHAIN_H

#include <openssl/x509.h>

#define CHAIN_SIGNATURES_MAX 100 /* of one client: what Go's verifier checks before it gives up */

/* The client's certificates and what is trusted come with a context that has judged nothing yet.
 * X509_V_OK, or why the client is refused. */
int tls_chain_judge(X509_STORE_CTX *asked);

#endif
