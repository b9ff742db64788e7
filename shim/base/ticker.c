/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/ticker.h"

#include "shim/base/background.h"
#include "shim/base/clock.h"
#include "shim/base/condition.h"

static void wait_for_next(struct ticker *ticker)
{
	int64_t until_ns = clock_now_ns(&clock_system) + ticker->period_ms * NS_PER_MS;

	pthread_mutex_lock(&ticker->lock);
	while (!ticker->is_woken && condition_wait_until(&ticker->changed, &ticker->lock, until_ns))
		continue;
	ticker->is_woken = false;
	pthread_mutex_unlock(&ticker->lock);
}

static void *run(void *context)
{
	struct ticker *ticker = context;

	pthread_setname_np(pthread_self(), ticker->name);
	if (ticker->is_background)
		background_begin();
	while (!atomic_load(&ticker->is_stopping)) {
		ticker->tick(ticker);
		wait_for_next(ticker);
	}
	return NULL;
}

enum err ticker_start(struct ticker *ticker)
{
	pthread_mutex_init(&ticker->lock, NULL);
	condition_init(&ticker->changed);
	if (pthread_create(&ticker->thread, NULL, run, ticker))
		return fault(ERR_NOMEM, "the thread %s", ticker->name);
	ticker->is_started = true;
	return ERR_OK;
}

void ticker_wake(struct ticker *ticker)
{
	pthread_mutex_lock(&ticker->lock);
	ticker->is_woken = true;
	pthread_cond_signal(&ticker->changed);
	pthread_mutex_unlock(&ticker->lock);
}

void ticker_stop(struct ticker *ticker)
{
	if (!ticker->is_started)
		return;
	atomic_store(&ticker->is_stopping, true);
	ticker_wake(ticker);
	pthread_join(ticker->thread, NULL);
	ticker->is_started = false;
}
