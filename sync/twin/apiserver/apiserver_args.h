/* SPDX-License-Identifier: Apache-2.0 */
/* apiserver_args.h - examines the flags that the user passes on to kube-apiserver.
 *
 * Threads: any. */
#ifndef SYNC_TWIN_APISERVER_APISERVER_ARGS_H
#define SYNC_TWIN_APISERVER_APISERVER_ARGS_H

#include "shim/app/cli/invocation.h"

#define APISERVER_ARGS_MAX 32 /* repetitions of --kube-apiserver-arg */

/* Whether --kube-apiserver-arg sets the flag.  A name that ends with "-" is a prefix. */
bool apiserver_has_arg(const struct invocation *call, const char *flag);
/* Returns the last value that --kube-apiserver-arg gives to the flag, or NULL. */
const char *apiserver_arg_value(const struct invocation *call, const char *flag);
/* Whether kedge's --oidc-* flags apply, and whether kedge keeps the audit log.  Both yield to the
 * user's own configuration of the API server. */
bool apiserver_uses_sign_on(const struct invocation *call);
bool apiserver_uses_audit(const struct invocation *call);
/* Whether the user's authentication-config decides about anonymous requests.  The API server then
 * refuses the flag --anonymous-auth. */
bool apiserver_file_sets_anonymous(const struct invocation *call);
/* Returns an exit status; errors go to stderr. */
int apiserver_check_args(const struct invocation *call);

#endif
