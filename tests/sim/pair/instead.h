/* SPDX-License-Identifier: Apache-2.0 */
/* instead.h - replaces threads, clocks and random numbers for the files of shim/pair in the
 * simulator.  The build includes it before each of those files.
 *
 * Threads are coroutines that run one at a time.  A waiting thread resumes after each event of its
 * member, and checks its condition again. */
#ifndef TESTS_SIM_PAIR_INSTEAD_H
#define TESTS_SIM_PAIR_INSTEAD_H

#include "shim/base/clock.h"
#include "shim/base/inbox.h"
#include "shim/repair/rebuild.h"
#include "shim/snapshot/verifier.h"
#include "shim/store/sync.h"

#include <openssl/rand.h>
#include <pthread.h>
#include <time.h>

extern const struct clock boxes_clock; /* of the current member */

int boxes_thread_create(pthread_t *ret_thread, const pthread_attr_t *attributes,
			void *(*main)(void *), void *context);
int boxes_thread_join(pthread_t thread, void **ret_result);
int boxes_cond_wait(pthread_cond_t *cond, pthread_mutex_t *lock);
int boxes_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *lock, const struct timespec *until);
struct inbox_node *boxes_inbox_wait(struct inbox *inbox, int64_t timeout_ns, bool *ret_closed);
int boxes_clock_gettime(clockid_t clock, struct timespec *ret_now);
int boxes_random_bytes(unsigned char *to, int size);
enum err boxes_snapshot_save(const char *data_dir, const char *path,
			     char problem[STORE_PROBLEM_BYTES]);
/* Sometimes fails while the writes that were in progress at a split are being recorded. */
enum err boxes_store_log(struct store_reader *reader, const struct log_op *op, log_visit_fn *fn,
			 void *context, int64_t *ret_to);
/* Mostly 0, so that a member has changes left when it stops serving for a merge. */
unsigned boxes_passes_max(void);
/* See corruption.c.  A member is its own verifier. */
struct verifier_state boxes_verifier_state(struct verifier *verifier);
uint64_t boxes_verifier_request(struct verifier *verifier);
enum err boxes_rebuild(const struct rebuild_options *options, struct check_report *report,
		       struct rebuild_outcome *ret_outcome, char problem[PROBLEM_BYTES]);
bool boxes_may_lack(const struct rebuild *rebuild, struct bytes prefix);

#ifdef PAIR_HAS_MISTAKES
#define DIVERGENCE_BATCH_BYTES 8 /* the simulated changes are a few bytes long */
#define DIVERGENCE_REVEAL_BYTES 500 /* two changes */
#define DIVERGENCE_PASSES_MAX boxes_passes_max()
#define clock_system boxes_clock
#define pthread_create boxes_thread_create
#define pthread_join boxes_thread_join
#define pthread_cond_wait boxes_cond_wait
#define pthread_cond_timedwait boxes_cond_timedwait
#define pthread_setname_np(thread, name) ((void)(thread))
#define inbox_wait boxes_inbox_wait
#define clock_gettime boxes_clock_gettime
#undef RAND_bytes
#define RAND_bytes boxes_random_bytes
#define store_snapshot_save boxes_snapshot_save
#define verifier_state(verifier) boxes_verifier_state(verifier)
#define verifier_request boxes_verifier_request
#define rebuild_database boxes_rebuild
#define rebuild_may_lack boxes_may_lack
#define store_log boxes_store_log
#endif

#endif
