/* SPDX-License-Identifier: Apache-2.0 */
/* main.c - the simulator as a program: docs/internals/simulator.md.
 *
 * sim [--seed N] [--runs N] [--topology twin|etcd|machines|etcd-machines|boxes]
 *     [--slow-links] [--basic-edits] [--mistake WORD] [--first] [--no-shrink] [--keep LIST]
 *     [--trace] [--all-paths]
 * --keep replays one seed with the listed steps alone, as a failure prints
 * them; --first stops at the first failure; --all-paths fails when a path that
 * must be reached was not. */
#include "sync/core/ledger/mistakes.h"
#include "tests/sim/faults.h"
#include "tests/sim/pair/boxes.h"
#include "tests/sim/runner.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

struct options {
	struct running running;
	const char *keep;
	const char *topology; /* as given */
	const char *mistake;
	bool trace;
	bool all_paths;
	bool no_shrink; /* only name the seeds that fail */
};

static struct options options;

struct seen_words {
	const char *text; /* NULL behind the last */
	bool required;
};

#define SEEN_WORDS(name, words, required) {words, required},
static const struct seen_words site_words[] = {SEEN_TABLE(SEEN_WORDS){0}};
static const struct seen_words box_words[] = {BOXES_SEEN_TABLE(SEEN_WORDS){0}};
#undef SEEN_WORDS

/* The bit of each is its place. */
#define MISTAKE_WORD(name, word, text) word,
static const char *const site_mistakes[] = {MISTAKE_TABLE(MISTAKE_WORD) NULL};
static const char *const box_mistakes[] = {PAIR_MISTAKE_TABLE(MISTAKE_WORD) NULL};
#undef MISTAKE_WORD

static bool has_boxes(void)
{
	return options.running.topology == TOPOLOGY_BOXES;
}

/* --- one failure
 * ------------------------------------------------------------------------------
 */

static void print_kept(const struct plan *plan)
{
	const char *between = "";

	for (unsigned i = 0; i < plan->count; i++)
		if (!plan->left_out[i]) {
			printf("%s%u%s", between, i, plan->steps[i].pause_ms ? "" : "!");
			between = ",";
		}
}

/* The steps of a list like the printed one; "!" behind one: no time passes
 * after it. */
static void keep_steps(struct plan *plan, const char *list)
{
	memset(plan->left_out, 1, sizeof plan->left_out);
	while (*list) {
		char *end;
		unsigned long step = strtoul(list, &end, 10);

		if (end == list || step >= plan->count) {
			fprintf(stderr, "--keep: not a list of this seed's steps: %s\n", list);
			exit(2);
		}
		plan->left_out[step] = false;
		if (*end == '!') {
			plan->steps[step].pause_ms = 0;
			end++;
		}
		list = *end == ',' ? end + 1 : end;
	}
}

static void print_outcome(const struct plan *plan, const struct outcome *outcome)
{
	const struct result *result = &outcome->result;

	printf("seed %" PRIu64 " (%s, %u sites): invariant %s broken at step %u: %s\n",
	       outcome->seed, topology_name(plan->topology), plan->sites, result->invariant,
	       result->step, result->text);
}

static void told(const struct outcome *outcome)
{
	static struct plan plan;
	struct outcome shorter;
	unsigned tries, left = 0;

	plan.mistakes = options.running.mistakes;
	plan.slow_links = options.running.slow_links;
	plan.basic_edits = options.running.basic_edits;
	plan_make(&plan, outcome->seed, options.running.topology);
	print_outcome(&plan, outcome);
	if ((options.mistake || options.no_shrink) && !options.trace)
		return;
	tries = runner_shrink(&plan, outcome);
	for (unsigned i = 0; i < plan.count; i++)
		left += !plan.left_out[i];
	printf("%u of %u steps are enough (%u tries):\n", left, plan.count, tries);
	shorter = runner_try(&plan, stdout);
	print_outcome(&plan, &shorter);
	printf("again: make sim SEED=%" PRIu64 "%s%s%s%s%s%s KEEP='", outcome->seed,
	       plan.slow_links ? " SLOW_LINKS=1" : "", plan.basic_edits ? " BASIC_EDITS=1" : "",
	       options.topology ? " TOPOLOGY=" : "", options.topology ? options.topology : "",
	       options.mistake ? " MISTAKE=" : "", options.mistake ? options.mistake : "");
	print_kept(&plan);
	printf("'\n\n");
}

static int replay(void)
{
	static struct plan plan;
	struct outcome outcome;

	plan.mistakes = options.running.mistakes;
	plan.slow_links = options.running.slow_links;
	plan.basic_edits = options.running.basic_edits;
	plan_make(&plan, options.running.first, options.running.topology);
	if (options.keep)
		keep_steps(&plan, options.keep);
	outcome = runner_try(&plan, stdout);
	if (outcome.failed)
		print_outcome(&plan, &outcome);
	printf("%d passed, %d failed\n", !outcome.failed, outcome.failed);
	return outcome.failed;
}

/* --- many
 * -------------------------------------------------------------------------------------
 */

static unsigned print_totals(const struct totals *totals, double seconds)
{
	const struct seen_words *words = has_boxes() ? box_words : site_words;
	unsigned missed = 0;

	for (unsigned i = 0; words[i].text; i++)
		printf("%12" PRIu64 "  %s\n", totals->seen[i], words[i].text);
	printf("%.1f s, %.1f seeds/s, %.0f steps/s, %.0f events/s\n", seconds,
	       (double)(totals->passed + totals->failed) / seconds,
	       (double)totals->seen[SEEN_STEPS] / seconds,
	       (double)totals->seen[SEEN_EVENTS] / seconds);
	for (unsigned i = 0; words[i].text && options.all_paths; i++)
		if (words[i].required && !totals->seen[i]) {
			printf("never reached: %s\n", words[i].text);
			missed++;
		}
	return missed;
}

static double now_seconds(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static int run_all(void)
{
	double start = now_seconds();
	struct totals totals;
	unsigned missed;

	runner_run(&options.running, &totals, told);
	missed = print_totals(&totals, now_seconds() - start);
	printf("%" PRIu64 " passed, %" PRIu64 " failed\n", totals.passed, totals.failed + missed);
	return totals.failed || missed;
}

/* --- options
 * ----------------------------------------------------------------------------------
 */

static void usage(const char *wrong)
{
	const char *const *words = has_boxes() ? box_mistakes : site_mistakes;

	fprintf(stderr, "sim: %s\nmistakes:", wrong);
	for (unsigned i = 0; words[i]; i++)
		fprintf(stderr, " %s", words[i]);
	fprintf(stderr, "\n");
	exit(2);
}

/* When the topology is known. */
static void take_mistake(void)
{
	const char *const *words = has_boxes() ? box_mistakes : site_mistakes;
	unsigned i = 0;

	if (!options.mistake)
		return;
	while (words[i] && strcmp(options.mistake, words[i]) != 0)
		i++;
	if (!words[i])
		usage("no such mistake");
	options.running.mistakes = 1u << i;
}

static void take_topology(const char *word)
{
	for (unsigned i = 0; i < TOPOLOGIES; i++)
		if (!strcmp(word, topology_name((enum topology)i))) {
			options.running.topology = (enum topology)i;
			options.topology = word;
			return;
		}
	usage("no such topology");
}

static bool take_flag(const char *word)
{
	bool *flag = !strcmp(word, "--trace")	      ? &options.trace
		     : !strcmp(word, "--all-paths")   ? &options.all_paths
		     : !strcmp(word, "--no-shrink")   ? &options.no_shrink
		     : !strcmp(word, "--slow-links")  ? &options.running.slow_links
		     : !strcmp(word, "--basic-edits") ? &options.running.basic_edits
		     : !strcmp(word, "--first")	      ? &options.running.stop_at_first
						      : NULL;

	if (flag)
		*flag = true;
	return flag != NULL;
}

static void take_option(const char *name, const char *value)
{
	if (!value)
		usage(name);
	if (!strcmp(name, "--seed"))
		options.running.first = strtoull(value, NULL, 0);
	else if (!strcmp(name, "--runs"))
		options.running.runs = strtoull(value, NULL, 0);
	else if (!strcmp(name, "--topology"))
		take_topology(value);
	else if (!strcmp(name, "--mistake"))
		options.mistake = value;
	else if (!strcmp(name, "--keep"))
		options.keep = value;
	else
		usage(name);
}

int main(int argc, char **argv)
{
	options.running = (struct running){.first = 1, .runs = 1, .topology = TOPOLOGY_TWIN};
	for (int i = 1; i < argc; i++)
		if (!take_flag(argv[i])) {
			take_option(argv[i], argv[i + 1]);
			i++;
		}
	take_mistake();
	setvbuf(stdout, NULL, _IOLBF, 0);
	if (options.keep || (options.trace && options.running.runs == 1))
		return replay();
	return run_all();
}
