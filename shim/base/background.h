/* SPDX-License-Identifier: Apache-2.0 */
/* background.h - threads whose work can wait while clients cannot: sync's.
 *
 * On a small machine they share a core with the threads that answer clients.  The kernel lets a
 * thread run for some milliseconds once it has the core, ten times what an answer takes otherwise.
 * So such a thread weighs less, and gives way often: tests/bench/README.md has figures.
 *
 * Threads: each call is about the thread that makes it.  No errors: where the kernel refuses,
 * clients wait a little longer. */
#ifndef SHIM_BASE_BACKGROUND_H
#define SHIM_BASE_BACKGROUND_H

/* This thread and those that it starts from now on are of this kind. */
void background_begin(void);

/* Called often in long work: who waits for the core goes first.  Nothing on any other thread. */
void background_give_way(void);

#endif
