/* SPDX-License-Identifier: Apache-2.0 */
/* feature_gates.h - etcd's --feature-gates: "Name=true,Name=false".
 *
 * They switch parts that kedge does not have, so none of them changes anything; but a name or a
 * value that etcd refuses is a slip here, too.
 * Threads: any. */
#ifndef SHIM_CONFIG_FEATURE_GATES_H
#define SHIM_CONFIG_FEATURE_GATES_H

#include <stdbool.h>
#include <stddef.h>

/* False: problem says what is wrong, in etcd's words. */
bool feature_gates_check(const char *text, char *problem, size_t problem_bytes);

#endif
