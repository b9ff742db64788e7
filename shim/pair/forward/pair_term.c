/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/forward/pair_term.h"

#include "shim/base/log.h"
#include "shim/base/small_file.h"
#include "shim/pair/state.h"
#include "shim/store/files/datadir.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_BYTES 64 /* two decimal numbers */

/* Both are 0 if there is no file. */
static uint64_t read_generation(const char *data_dir, uint64_t *ret_pair)
{
	char path[PATH_MAX], text[TEXT_BYTES], *rest;
	uint64_t generation;

	snprintf(path, sizeof(path), "%s/" PAIR_DIRECTORY "/term", data_dir);
	if (small_file_read(path, text, sizeof(text)) < 0)
		text[0] = 0;
	generation = strtoull(text, &rest, 10);
	*ret_pair = strtoull(rest, NULL, 10);
	return generation;
}

uint64_t pair_term_after_leaving(const char *data_dir)
{
	uint64_t pair, generation = read_generation(data_dir, &pair);

	if (!generation)
		return 0;
	return (generation + 1) * PAIR_TERM_STEP;
}

void pair_term_open(struct pair_term *term, const char *data_dir, uint64_t pair, uint64_t starts)
{
	uint64_t saved_pair, generation = read_generation(data_dir, &saved_pair);

	term->data_dir = data_dir;
	term->pair = pair;
	if (generation && saved_pair == pair)
		term->saved = generation;
	else
		generation = (pair_term_after_leaving(data_dir) + starts) / PAIR_TERM_STEP + 1;
	pair_term_set_generation(term, generation);
	pair_term_save(term);
}

void pair_term_save(struct pair_term *term)
{
	uint64_t generation = atomic_load(&term->generation);
	char directory[PATH_MAX], path[PATH_MAX], text[TEXT_BYTES], problem[STORE_PROBLEM_BYTES];

	if (generation == term->saved)
		return;
	snprintf(directory, sizeof(directory), "%s/" PAIR_DIRECTORY, term->data_dir);
	snprintf(path, sizeof(path), "%s/" PAIR_DIRECTORY "/term", term->data_dir);
	snprintf(text, sizeof(text), "%" PRIu64 " %" PRIu64 "\n", generation, term->pair);
	if (small_file_replace(path, bytes_of_string(text), 0600) &&
	    !datadir_sync(directory, problem)) {
		term->saved = generation;
		return;
	}
	if (!term->has_warned)
		log_warn("pair: cannot save the raft term; clients may see a lower term after a "
			 "restart",
			 LOG_STRING("file", path), LOG_STRING("error", strerror(errno)));
	term->has_warned = true;
}

static void raise_to(_Atomic uint64_t *number, uint64_t value)
{
	uint64_t now = atomic_load(number);

	while (now < value && !atomic_compare_exchange_weak(number, &now, value))
		;
}

void pair_term_set_epoch(struct pair_term *term, uint64_t epoch)
{
	raise_to(&term->epoch, epoch);
}

void pair_term_set_generation(struct pair_term *term, uint64_t generation)
{
	raise_to(&term->generation, generation);
}

uint64_t pair_term_now(const struct pair_term *term)
{
	return atomic_load(&term->generation) * PAIR_TERM_STEP + atomic_load(&term->epoch);
}
