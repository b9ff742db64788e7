/* SPDX-License-Identifier: Apache-2.0 */
/* cable.h - a TCP proxy on loopback that can be cut, in one direction or both, and be slow.
 *
 * Ownership: cable_open() .. cable_close().  Threads: its own for each connection; the switches may
 * be set at any time by any thread. */
#ifndef TESTS_LIB_CABLE_H
#define TESTS_LIB_CABLE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct cable {
	int listener;
	uint16_t port; /* where it is called */
	uint16_t to;
	atomic_bool is_holed[2]; /* what goes in, what comes back: kept until it is mended */
	_Atomic uint64_t bytes_a_second; /* 0: as fast as it goes */
	_Atomic uint64_t carried[2];
	atomic_bool is_closing;
	_Atomic unsigned generation; /* connections of a former one are dropped */
	_Atomic unsigned relays;
	pthread_t thread;
};

void cable_open(struct cable *cable, uint16_t to);
void cable_close(struct cable *cable);
void cable_break(struct cable *cable);		  /* all connections end; new ones are served */
void cable_cut(struct cable *cable, bool is_cut); /* nothing passes, and nobody is told */
uint16_t cable_free_port(void);

#endif
