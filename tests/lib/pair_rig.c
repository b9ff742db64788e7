/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/pair_rig.h"

#include "shim/base/clock.h"
#include "shim/base/list.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define PATIENCE_NS (120 * NS_PER_SECOND) /* A sanitizer makes a copy of 64 MiB slow. */

static void must(bool holds, const char *what)
{
	if (holds)
		return;
	fprintf(stderr, "pair rig: %s\n", what);
	abort();
}

void rig_until(bool (*holds)(void *context), void *context, const char *what)
{
	int64_t end_ns = clock_now_ns(&clock_system) + PATIENCE_NS;
	const struct timespec nap = {.tv_nsec = 200000};

	while (!holds(context)) {
		must(clock_now_ns(&clock_system) < end_ns, what);
		nanosleep(&nap, NULL);
	}
}

/* --- keys ------------------------------------------------------------------------------------- */

void pair_keys_make(struct pair_keys *keys)
{
	for (int i = 0; i < 2; i++) {
		keys->key[i] = BUFFER_INIT(4096);
		must(member_key_make(&keys->key[i]) &&
			     member_key_fingerprint(buffer_bytes(&keys->key[i]),
						    keys->fingerprint[i]),
		     "no key");
	}
	if (memcmp(keys->fingerprint[0], keys->fingerprint[1], KEY_FINGERPRINT_BYTES) > 0) {
		pair_keys_free(keys);
		pair_keys_make(keys);
	}
}

void pair_keys_free(struct pair_keys *keys)
{
	buffer_fini(&keys->key[0]);
	buffer_fini(&keys->key[1]);
}

/* --- the loop's thread ------------------------------------------------------------------------ */

struct pending_call {
	struct loop_task task;
	void (*fn)(void *context);
	void *context;
	atomic_bool is_done;
};

static void run_call(struct loop_task *task)
{
	struct pending_call *pending_call = container_of(task, struct pending_call, task);

	pending_call->fn(pending_call->context);
	atomic_store(&pending_call->is_done, true);
}

static bool call_is_done(void *context)
{
	return atomic_load(&((struct pending_call *)context)->is_done);
}

void member_call(struct member *member, void (*fn)(void *context), void *context)
{
	struct pending_call pending_call = {.task.fn = run_call, .fn = fn, .context = context};

	loop_post(member->loop, &pending_call.task);
	rig_until(call_is_done, &pending_call, "the loop of a box stands still");
}

static void on_keep(struct loop_timer *timer)
{
	(void)timer;
}

/* --- members ---------------------------------------------------------------------------------- */

static void on_connected(void *context, uint64_t session)
{
	struct member *member = context;

	atomic_store(&member->session, session);
	atomic_fetch_add(&member->links, 1);
	if (member->on_connected)
		member->on_connected(member->context, session);
}

static void on_disconnected(void *context)
{
	struct member *member = context;

	atomic_store(&member->session, 0);
	atomic_fetch_add(&member->silences, 1);
	if (member->on_disconnected)
		member->on_disconnected(member->context);
}

static void on_clone(void *context, bool is_here)
{
	struct member *member = context;

	atomic_fetch_add(&member->twins[is_here], 1);
}

static void on_unknown(void *context)
{
	struct member *member = context;

	atomic_fetch_add(&member->unknowns, 1);
}

static int64_t stalled_ms(void *context)
{
	struct member *member = context;

	return member->stalled_ms ? member->stalled_ms(member->context) : 0;
}

void member_start(struct member *member, const struct pair_keys *keys, int which, uint16_t listens,
		  const uint16_t *calls, size_t call_count)
{
	char texts[1 + TRANSPORT_ADDRESSES_MAX][32];
	const char *listen[] = {texts[0], NULL}, *others[TRANSPORT_ADDRESSES_MAX + 1] = {NULL};
	struct transport_config config = {
		.key = buffer_bytes(&keys->key[which]),
		.listen = listens ? listen : listen + 1,
		.others = others,
		.beat_ms = member->beat_ms,
		.version = member->version,
		.on_connected = on_connected,
		.on_disconnected = on_disconnected,
		.on_clone = on_clone,
		.on_unknown = on_unknown,
		.stalled_ms = stalled_ms,
		.context = member,
	};

	atomic_store(&member->session, 0);
	atomic_store(&member->links, 0);
	atomic_store(&member->silences, 0);
	memcpy(config.other, keys->fingerprint[1 - which], KEY_FINGERPRINT_BYTES);
	memcpy(config.receivers, member->receivers, sizeof(config.receivers));
	snprintf(texts[0], sizeof(texts[0]), "%s:%u", member->host ? member->host : "127.0.0.1",
		 listens);
	for (size_t i = 0; i < call_count; i++) {
		snprintf(texts[i + 1], sizeof(texts[0]), "127.0.0.1:%u", calls[i]);
		others[i] = texts[i + 1];
	}
	must(!loop_new(&member->loop), "no loop");
	config.loop = member->loop;
	member->problem[0] = 0;
	if (transport_new(&config, &member->transport, member->problem))
		member->transport = NULL;
	if (member->transport && member->on_made)
		member->on_made(member->context);
	member->keep.fn = on_keep;
	loop_timer_start(member->loop, &member->keep, 1000, 1000);
	must(!loop_start(member->loop), "no thread");
}

static void stop(void *context)
{
	struct member *member = context;

	transport_free(member->transport);
	member->transport = NULL;
	loop_timer_stop(&member->keep);
}

void member_stop(struct member *member)
{
	if (!member->loop)
		return;
	member_call(member, stop, member);
	loop_join(member->loop);
	loop_free(member->loop);
	member->loop = NULL;
}
