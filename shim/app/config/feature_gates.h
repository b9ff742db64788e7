/* SPDX-License-Identifier: Apache-2.0 */
/* feature_gates.h - validates etcd's --feature-gates: "Name=true,Name=false".
 *
 * The gates control features that kedge does not have, so they have no effect.  A name or value
 * that etcd rejects is still rejected, because it is a mistake.
 *
 * Threads: any. */
#ifndef SHIM_APP_CONFIG_FEATURE_GATES_H
#define SHIM_APP_CONFIG_FEATURE_GATES_H

#include <stdbool.h>
#include <stddef.h>

/* On false, `problem` has etcd's error message. */
bool feature_gates_check(const char *text, char *problem, size_t problem_bytes);

#endif
