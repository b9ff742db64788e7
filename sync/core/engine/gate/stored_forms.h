/* SPDX-License-Identifier: Apache-2.0 */
/* stored_forms.h - the part of reads_check() that depends on the other objects of a resource.
 *
 * kedge does not know the EncryptionConfiguration of the apiserver.  It concludes from the stored
 * objects that a value is unreadable if
 *
 * - no other object of the resource is encrypted with the value's key;
 * - the value is not encrypted, all other objects of the resource are, and it is not delivered
 *   (delivered.h);
 * - the value is a definition, and lacks the version of an object of its resource.
 *
 * The first two are doubts, which an operator can overrule.
 *
 * A job first assumes that each value is readable.  job.c verifies these assumptions after the last
 * write of the op, so neither the order of the changes nor a concurrent client matters.  If one is
 * wrong, the op is undone and runs again, and this time the check gives a reason.  The writer reads
 * only a few objects for that.  If those do not decide, the job scans the resource (key_scan.h)
 * before it runs again, and the writer reads only the objects that have changed since.
 *
 * Ownership: the job's, from its first assumption to stored_forms_free().
 * Threads: the writer's, and the engine's between the runs.  Errors: the store's; NOMEM. */
#ifndef SYNC_ENGINE_STORED_FORMS_H
#define SYNC_ENGINE_STORED_FORMS_H

#include "sync/core/engine/gate/reads.h"

struct job;

/* On the writer: sets held->why and held->with, which live as long as the job, if an earlier run
 * has found the value to be unreadable.  `row` is what clients see now. */
enum err stored_forms_check_encryption(struct job *job, const struct reading *reading,
				       const struct apply_row *row, struct held_record *held);
enum err stored_forms_check_definition(struct job *job, const struct reading *reading,
				       const struct apply_row *row, struct held_record *held);

/* On the writer, after a run that began at the revision `first` and returned `e`.  Returns that
 * error, or OVERTAKEN if the job has to run again. */
enum err stored_forms_verify(struct job *job, struct space_apply *apply, int64_t first, enum err e);
/* After OVERTAKEN.  It may add scans to the job. */
enum err stored_forms_prepare_rerun(struct job *job);
void stored_forms_free(struct job *job);

#endif
