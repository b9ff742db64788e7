/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/stop_signals.h"

#include <signal.h>
#include <unistd.h>

/* Of several pending signals, the kernel delivers a real-time signal last. */
#define OWN_SIGNAL SIGRTMIN

static sigset_t signals;

void stop_signals_block(void)
{
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGHUP);
	sigaddset(&signals, OWN_SIGNAL);
	pthread_sigmask(SIG_BLOCK, &signals, NULL);
	signal(SIGPIPE, SIG_IGN);
}

int stop_signals_wait(void)
{
	int number = OWN_SIGNAL;

	sigwait(&signals, &number);
	return number == OWN_SIGNAL ? 0 : number;
}

void stop_signals_end_run(void)
{
	kill(getpid(), OWN_SIGNAL);
}

void stop_signals_drop_own(void)
{
	sigset_t own;

	sigemptyset(&own);
	sigaddset(&own, OWN_SIGNAL);
	while (sigtimedwait(&own, NULL, &(struct timespec){0}) > 0)
		continue;
}
