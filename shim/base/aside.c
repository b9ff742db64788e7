/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/aside.h"

#include "shim/base/clock.h"
#include "shim/base/condition.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

struct aside {
	void (*work)(void *context);
	void *context;
	pthread_t thread;
	pthread_mutex_t lock;	/* guards the rest */
	pthread_cond_t changed; /* both sides wait for it */
	bool is_asked;		/* until the work is done */
	bool is_ending;
};

static void *aside_main(void *argument)
{
	struct aside *aside = argument;

	pthread_setname_np(pthread_self(), "kedge-aside");
	pthread_mutex_lock(&aside->lock);
	while (!aside->is_ending) {
		if (!aside->is_asked) {
			pthread_cond_wait(&aside->changed, &aside->lock);
			continue;
		}
		pthread_mutex_unlock(&aside->lock);
		aside->work(aside->context);
		pthread_mutex_lock(&aside->lock);
		aside->is_asked = false;
		pthread_cond_signal(&aside->changed);
	}
	pthread_mutex_unlock(&aside->lock);
	return NULL;
}

static int start(struct aside *aside)
{
	sigset_t all, before;
	int result;

	sigfillset(&all);
	sigdelset(&all, SIGBUS); /* A blocked fault would end the process without its handler. */
	pthread_sigmask(SIG_SETMASK, &all, &before);
	result = pthread_create(&aside->thread, NULL, aside_main, aside);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return result;
}

enum err aside_new(void (*work)(void *context), void *context, struct aside **ret_aside)
{
	struct aside *aside = calloc(1, sizeof(*aside));
	int result;

	if (!aside)
		return fault(ERR_NOMEM, "a helper thread");
	aside->work = work;
	aside->context = context;
	pthread_mutex_init(&aside->lock, NULL);
	condition_init(&aside->changed);
	result = start(aside);
	if (result) {
		free(aside);
		return fault(ERR_NOMEM, "cannot start a helper thread: %s", strerror(result));
	}
	*ret_aside = aside;
	return ERR_OK;
}

/* Under the lock. */
static bool wait_for_it(struct aside *aside, int64_t wait_ms)
{
	int64_t until = clock_now_ns(&clock_system) + wait_ms * NS_PER_MS;

	while (aside->is_asked && condition_wait_until(&aside->changed, &aside->lock, until))
		continue;
	return !aside->is_asked;
}

bool aside_run(struct aside *aside, int64_t wait_ms)
{
	bool is_done = false;

	pthread_mutex_lock(&aside->lock);
	if (!aside->is_asked) {
		aside->is_asked = true;
		pthread_cond_signal(&aside->changed);
		is_done = wait_for_it(aside, wait_ms);
	}
	pthread_mutex_unlock(&aside->lock);
	return is_done;
}

bool aside_is_done(struct aside *aside)
{
	bool is_done;

	pthread_mutex_lock(&aside->lock);
	is_done = !aside->is_asked;
	pthread_mutex_unlock(&aside->lock);
	return is_done;
}

bool aside_free(struct aside *aside)
{
	bool hangs;

	if (!aside)
		return true;
	pthread_mutex_lock(&aside->lock);
	aside->is_ending = true;
	pthread_cond_signal(&aside->changed);
	hangs = aside->is_asked;
	pthread_mutex_unlock(&aside->lock);
	if (hangs) {
		pthread_detach(aside->thread);
		return false;
	}
	pthread_join(aside->thread, NULL);
	pthread_cond_destroy(&aside->changed);
	pthread_mutex_destroy(&aside->lock);
	free(aside);
	return true;
}
