/* SPDX-License-Identifier: Apache-2.0 */
/* template_generation.h - the annotation in which an API server counts a DaemonSet's templates.
 *
 * The DaemonSet controller takes a Pod for updated if its label has this number, whatever its
 * template is.  A twin and its site count separately, so they can give two templates one number.
 *
 * Ownership: results are in the arena.  Pure.  Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_CODEC_TEMPLATE_GENERATION_H
#define SYNC_CORE_CODEC_TEMPLATE_GENERATION_H

#include "sync/core/codec/object.h"

#define TEMPLATE_GENERATION "deprecated.daemonset.template.generation"

/* Returns a column with a higher number than both objects have, if `after` is the same DaemonSet
 * with a number that Pods of another template may have.  With `is_forced`, it does so for any
 * DaemonSet.  Otherwise the column has no bytes. */
enum err template_generation_raise(const struct object *before, const struct object *after,
				   bool is_forced, struct arena *arena, struct column *ret_column);

#endif
