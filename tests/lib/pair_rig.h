/* SPDX-License-Identifier: Apache-2.0 */
/* pair_rig.h - two members in one process, each with a loop and a transport, and simulated cables
 * between them.
 *
 * The first member connects to the second through cable 0 or 1 and does not listen, so all traffic
 * passes through a cable.
 *
 * Ownership: member_start(), then member_stop().
 * Threads: the test's, and one loop for each member. */
#ifndef TESTS_LIB_PAIR_RIG_H
#define TESTS_LIB_PAIR_RIG_H

#include "shim/pair/transport/transport.h"
#include "tests/lib/cable.h"

#include <stdatomic.h>

struct pair_keys {
	struct buffer key[2]; /* the first member dials, and chooses the connection */
	uint8_t fingerprint[2][KEY_FINGERPRINT_BYTES];
};

void pair_keys_make(struct pair_keys *keys);
void pair_keys_free(struct pair_keys *keys);

/* A member and the events that it has seen.  Its receivers may be set before member_start(). */
struct member {
	struct loop *loop;
	struct transport *transport;
	struct transport_receiver receivers[TRANSPORT_CHANNELS];
	void (*on_made)(void *context); /* called after transport_new(), before the loop starts */
	void (*on_connected)(void *context, uint64_t session);
	void (*on_disconnected)(void *context);
	int64_t (*stalled_ms)(void *context);
	void *context;
	const char *host; /* the listening address; NULL: 127.0.0.1 */
	unsigned beat_ms;
	uint32_t version;
	_Atomic uint64_t session; /* the newest */
	atomic_uint links;
	atomic_uint silences;
	atomic_uint twins[2]; /* on_clone() calls, indexed by is_here */
	atomic_uint unknowns;
	struct loop_timer keep;
	char problem[TRANSPORT_PROBLEM_BYTES];
};

/* `which` selects the key.  The member dials the ports in `calls` (NULL: none), and listens on the
 * port `listens` (0: none). */
void member_start(struct member *member, const struct pair_keys *keys, int which, uint16_t listens,
		  const uint16_t *calls, size_t call_count);
void member_stop(struct member *member);
/* Runs fn on the member's loop, and waits. */
void member_call(struct member *member, void (*fn)(void *context), void *context);

/* Waits for a condition, and aborts the program after 20 s. */
void rig_until(bool (*holds)(void *context), void *context, const char *what);

#endif
