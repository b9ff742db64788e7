/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/io.h"

#include "shim/base/background.h"
#include "shim/base/list.h"
#include "sync/link/libgrpc.h"

#define KEEP_MS (3600 * 1000)
#define LOOKS_PER_TURN 64 /* then sockets and others get theirs */

/* The sanitizer does not see into gRPC, through which tags go from thread to thread. */
#ifdef __SANITIZE_THREAD__
void __tsan_acquire(void *address);
void __tsan_release(void *address);
#define HAND_OVER(tag) __tsan_release(tag)
#define TAKE_OVER(tag) __tsan_acquire(tag)
#else
#define HAND_OVER(tag) (void)(tag)
#define TAKE_OVER(tag) (void)(tag)
#endif

/* Most of what is started is done at once: that needs no other thread. */
static void on_look(struct loop_task *task)
{
	struct io *io = container_of(task, struct io, look);
	grpc_event event;

	io->is_looking = false;
	for (int i = 0; i < LOOKS_PER_TURN; i++) {
		struct tag *tag;

		event = grpc_completion_queue_next(io->queue, gpr_inf_past(GPR_CLOCK_MONOTONIC),
						   NULL);
		if (event.type != GRPC_OP_COMPLETE)
			return;
		tag = event.tag;
		TAKE_OVER(tag);
		tag->fn(tag, event.success != 0);
	}
}

bool io_batch(struct io *io, grpc_call *call, const grpc_op *ops, size_t count, struct tag *tag)
{
	if (!io->is_looking)
		loop_soon(io->loop, &io->look);
	io->is_looking = true;
	HAND_OVER(tag);
	return grpc_call_start_batch(call, ops, count, tag, NULL) == GRPC_CALL_OK;
}

static void on_tag(struct loop_task *task)
{
	struct tag *tag = container_of(task, struct tag, task);

	tag->fn(tag, tag->ok);
}

static void *take_completions(void *argument)
{
	struct io *io = argument;

	pthread_setname_np(pthread_self(), "link-grpc");
	background_begin();
	for (;;) {
		grpc_event event = grpc_completion_queue_next(
			io->queue, gpr_inf_future(GPR_CLOCK_MONOTONIC), NULL);
		struct tag *tag = event.tag;

		if (event.type == GRPC_QUEUE_SHUTDOWN)
			return NULL;
		TAKE_OVER(tag);
		tag->ok = event.success != 0;
		tag->task.fn = on_tag;
		loop_post(io->loop, &tag->task);
	}
}

static void on_begin(struct loop_task *task)
{
	(void)task;
	pthread_setname_np(pthread_self(), "link");
	background_begin();
}

static void on_end(struct loop_task *task)
{
	loop_timer_stop(&container_of(task, struct io, end)->keep);
}

static void on_keep(struct loop_timer *timer)
{
	(void)timer;
}

enum err io_new(struct io *io, bool dials)
{
	enum err e = loop_new(&io->loop);

	if (e)
		return e;
	io->begin.fn = on_begin;
	io->end.fn = on_end;
	io->look.fn = on_look;
	io->keep.fn = on_keep;
	if (!dials)
		return ERR_OK;
	libgrpc_log_errors();
	libgrpc_start();
	io->queue = grpc_completion_queue_create_for_next(NULL);
	return ERR_OK;
}

enum err io_start(struct io *io)
{
	enum err e;

	loop_timer_start(io->loop, &io->keep, KEEP_MS, KEEP_MS);
	e = loop_start(io->loop);
	if (e) {
		loop_timer_stop(&io->keep);
		return e;
	}
	loop_post(io->loop, &io->begin);
	io->is_running = true;
	if (!io->queue || !pthread_create(&io->thread, NULL, take_completions, io))
		return ERR_OK;
	grpc_completion_queue_destroy(io->queue);
	io->queue = NULL;
	grpc_shutdown();
	return fault(ERR_NOMEM, "a thread for sync connections");
}

/* The loop may look into the queue until it has ended. */
void io_stop(struct io *io)
{
	if (io->queue)
		grpc_completion_queue_shutdown(io->queue);
	if (io->is_running) {
		if (io->queue)
			pthread_join(io->thread, NULL);
		loop_post(io->loop, &io->end);
		loop_join(io->loop);
		io->is_running = false;
	}
	if (!io->queue)
		return;
	grpc_completion_queue_destroy(io->queue);
	io->queue = NULL;
	grpc_shutdown_blocking();
}
