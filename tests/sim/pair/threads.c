/* SPDX-License-Identifier: Apache-2.0 */
/* threads.c - the threads of a member as coroutines: see instead.h. */
#include "tests/sim/pair/boxes.h"
#include "tests/sim/pair/instead.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>

#define STACK_BYTES (512 * 1024)
#define TURNS_MAX 100000 /* resumptions of a thread that is being joined */

struct thread {
	struct thread *next;
	struct member *member;
	void *(*main)(void *);
	void *context;
	ucontext_t own, back;
	void *stack;
	bool is_done;
	bool is_joined; /* detached */
};

static struct thread *running; /* NULL: the simulator itself */

/* --- lifecycle -------------------------------------------------------------------------------- */

static void begin(unsigned high, unsigned low)
{
	struct thread *thread = (struct thread *)((uintptr_t)high << 32 | low);

	thread->main(thread->context);
	thread->is_done = true;
	swapcontext(&thread->own, &thread->back);
}

static void go_on(struct thread *thread)
{
	struct thread *before = running;

	if (thread->is_done)
		return;
	running = thread;
	swapcontext(&thread->back, &thread->own);
	running = before;
}

static void yield(void)
{
	struct thread *thread = running;

	swapcontext(&thread->own, &thread->back);
}

int boxes_thread_create(pthread_t *ret_thread, const pthread_attr_t *attributes,
			void *(*main)(void *), void *context)
{
	struct thread *thread = calloc(1, sizeof(*thread));
	uintptr_t number = (uintptr_t)thread;

	(void)attributes;
	assert(thread && boxes_current);
	thread->member = boxes_current;
	thread->main = main;
	thread->context = context;
	thread->stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE,
			     MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	assert(thread->stack != MAP_FAILED);
	getcontext(&thread->own);
	thread->own.uc_stack.ss_sp = thread->stack;
	thread->own.uc_stack.ss_size = STACK_BYTES;
	makecontext(&thread->own, (void (*)(void))begin, 2, (unsigned)(number >> 32),
		    (unsigned)number);
	thread->next = thread->member->threads;
	thread->member->threads = thread;
	*ret_thread = (pthread_t)number;
	return 0;
}

static void forget(struct thread *thread)
{
	struct thread **at = &thread->member->threads;

	while (*at != thread)
		at = &(*at)->next;
	*at = thread->next;
	munmap(thread->stack, STACK_BYTES);
	free(thread);
}

int boxes_thread_join(pthread_t number, void **ret_result)
{
	struct thread *thread = (struct thread *)(uintptr_t)number;

	(void)ret_result;
	for (int i = 0; !thread->is_done; i++) {
		assert(i < TURNS_MAX);
		go_on(thread);
	}
	forget(thread);
	return 0;
}

void threads_go_on(struct member *member)
{
	for (struct thread *thread = member->threads, *next; thread; thread = next) {
		next = thread->next;
		go_on(thread);
	}
}

/* --- waiting ---------------------------------------------------------------------------------- */

/* Outside a coroutine, the caller is the driver, which waits for the writer. */
int boxes_cond_wait(pthread_cond_t *cond, pthread_mutex_t *lock)
{
	(void)cond;
	pthread_mutex_unlock(lock);
	if (running)
		yield();
	else
		store_turn(boxes_current->store);
	pthread_mutex_lock(lock);
	return 0;
}

/* The writer does not wait here.  Its store is run again later (member.c). */
int boxes_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *lock, const struct timespec *until)
{
	int64_t until_ns = until->tv_sec * NS_PER_SECOND + until->tv_nsec;

	if (!running || boxes_current->is_over || clock_now_ns(&boxes_clock) >= until_ns)
		return ETIMEDOUT;
	return boxes_cond_wait(cond, lock);
}

struct inbox_node *boxes_inbox_wait(struct inbox *inbox, int64_t timeout_ns, bool *ret_closed)
{
	struct inbox_node *node = inbox_take(inbox);

	assert(timeout_ns < 0 && running);
	*ret_closed = !node && inbox_is_closed(inbox);
	if (!node && !*ret_closed)
		yield();
	return node;
}

/* --- the clock and random numbers ------------------------------------------------------------- */

static int64_t now_ns(void *context)
{
	(void)context;
	return clock_now_ns(&boxes_current->clock);
}

static int64_t wall_ms(void *context)
{
	(void)context;
	return now_ns(NULL) / NS_PER_MS;
}

const struct clock boxes_clock = {now_ns, wall_ms, NULL};

int boxes_clock_gettime(clockid_t clock, struct timespec *ret_now)
{
	int64_t now = now_ns(NULL);

	(void)clock;
	*ret_now = (struct timespec){now / NS_PER_SECOND, now % NS_PER_SECOND};
	return 0;
}

int boxes_random_bytes(unsigned char *to, int size)
{
	sim_disk_fill_random(to, (size_t)size);
	return 1;
}
