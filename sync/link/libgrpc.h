/* SPDX-License-Identifier: Apache-2.0 */
/* libgrpc.h - starts the gRPC library, and hides the differences between its versions.
 *
 * deploy/toolchain.mk defines the HAVE_GRPC_ macros; see docs/internals/libraries.md.
 *
 * Ownership: libgrpc_start() .. grpc_shutdown(), any number of times.  Threads: any. */
#ifndef SYNC_LINK_LIBGRPC_H
#define SYNC_LINK_LIBGRPC_H

#include <stdbool.h>

#include <grpc/grpc_security.h>
#if __has_include(<grpc/credentials.h>) /* since gRPC 1.64 */
#include <grpc/credentials.h>
#endif

/* Since gRPC 1.60, a ping must also be answered within this time, which defaults to one minute,
 * even while other data arrives.  Older versions ignore the argument. */
#define LIBGRPC_ARG_PING_TIMEOUT_MS "grpc.http2.ping_timeout_ms"

/* Replaces grpc_init(), and sends gRPC's messages to kedge's debug log without proxy credentials.
 * Some of gRPC's threads outlive grpc_shutdown(), so the child of a fork() may call this only if
 * its parent never has. */
void libgrpc_start(void);
/* Raises gRPC's errors to warnings from now on. */
void libgrpc_log_errors(void);

/* Allows TLS 1.2 for connections to etcd.  Call it before the first libgrpc_start(). */
void libgrpc_allow_tls12(void);
/* Returns options for TLS 1.3 that trust only `ca`.  The arguments are PEM texts, and are copied.
 * `certificate` and `key` may both be NULL. */
grpc_tls_credentials_options *libgrpc_tls13_options(const char *ca, const char *certificate,
						    const char *key);

/* Whether the text of a status says that a host name could not be resolved. */
bool libgrpc_is_dns_failure(const char *details);

#endif
