/* SPDX-License-Identifier: Apache-2.0 */
/* main.c - runs seeds of the fleet simulator, each in a process of its own. */
#include "sync/fleet/mistakes.h"
#include "tests/sim/fleet/world.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define RUN_SECONDS_MAX 600 /* ends a run that hangs */

unsigned fleet_mistakes;

static const struct {
	const char *name;
	const char *invariant; /* that must fail with it */
} mistakes[] = {
#define MISTAKE_ROW(name, invariant, word, text) {word, "F" #invariant},
	FLEET_MISTAKE_TABLE(MISTAKE_ROW)
#undef MISTAKE_ROW
};

static const char usage[] =
	"usage: sim [--seed N] [--runs N] [--trace] [--shrink] [--keep STEP,...] [--mistake NAME]\n"
	"           [--find-mistakes] [--all-paths]\n";

struct options {
	struct run_plan plan;
	uint64_t runs;
	bool shrinks, finds_mistakes, needs_all_paths;
};

static struct run_result *result;

static bool passes(const struct run_plan *plan)
{
	int status = 0;
	pid_t child;

	result->invariant[0] = 0;
	fflush(stdout);
	child = fork();
	if (!child) {
		alarm(RUN_SECONDS_MAX);
		world_run(plan, result);
		fflush(stdout);
		_exit(0);
	}
	if (child < 0 || waitpid(child, &status, 0) < 0 || status) {
		TEXT_SET(result->invariant, "crash");
		snprintf(result->text, sizeof(result->text), "the wait status is %d", status);
	}
	return !result->invariant[0];
}

static void print_failure(const struct run_plan *plan)
{
	printf("seed %llu, step %d: %s: %s\n", (unsigned long long)plan->seed, result->step,
	       result->invariant, result->text);
}

/* Leaves out ever smaller groups of steps, for as long as the same invariant fails. */
static void shrink(struct run_plan plan)
{
	const struct run_result first = *result;
	const char *separator = " --keep ";

	plan.is_traced = false;
	for (int size = 16; size; size /= 2)
		for (int at = STEPS - size; at >= 0; at -= size) {
			struct run_plan shorter = plan;

			memset(shorter.skips + at, true, (size_t)size);
			if (memcmp(shorter.skips, plan.skips, sizeof(plan.skips)) != 0 &&
			    !passes(&shorter) && !strcmp(result->invariant, first.invariant))
				plan = shorter;
		}
	printf("  a shorter run: --trace --seed %llu", (unsigned long long)plan.seed);
	for (int i = 0; i < STEPS; i++)
		if (!plan.skips[i]) {
			printf("%s%d", separator, i);
			separator = ",";
		}
	printf("%s\n", *separator == ',' ? "" : " --keep ''");
	*result = first;
}

static uint64_t run_seeds(const struct options *options)
{
	struct run_plan plan = options->plan;
	uint64_t failed = 0;

	for (uint64_t i = 0; i < options->runs; i++, plan.seed++) {
		if (passes(&plan))
			continue;
		failed++;
		print_failure(&plan);
		if (options->shrinks)
			shrink(plan);
	}
	return failed;
}

/* The same steps must pass with the guard in place. */
static bool reveals_mistake(struct run_plan plan)
{
	struct run_result failure;

	fleet_mistakes = 1U << plan.sought;
	if (passes(&plan) || strcmp(result->invariant, mistakes[plan.sought].invariant) != 0)
		return false;
	failure = *result;
	fleet_mistakes = 0;
	for (int i = failure.step + 1; i < STEPS; i++)
		plan.skips[i] = true;
	if (!passes(&plan))
		return false;
	*result = failure;
	return true;
}

/* Each mistake must violate its own invariant within the given seeds. */
static uint64_t find_mistakes(const struct options *options)
{
	uint64_t failed = 0;

	for (unsigned i = 0; i < FLEET_MISTAKE_COUNT; i++) {
		struct run_plan plan = options->plan;
		uint64_t end = plan.seed + options->runs;

		plan.sought = i;
		plan.skips_convergence = true;
		while (plan.seed < end && !reveals_mistake(plan))
			plan.seed++;
		printf("%s: ", mistakes[i].name);
		if (plan.seed < end)
			print_failure(&plan);
		else
			printf("no run violates %s\n", mistakes[i].invariant);
		failed += plan.seed == end;
	}
	return failed;
}

static uint64_t count_missed_paths(void)
{
	static const char *const texts[] = {
#define PATH_TEXT(name, text) text,
		PATH_TABLE(PATH_TEXT)
#undef PATH_TEXT
	};
	uint64_t missed = 0;

	for (int i = 0; i < PATH_COUNT; i++) {
		printf("%10llu %s\n", (unsigned long long)result->paths[i], texts[i]);
		missed += !result->paths[i];
	}
	return missed;
}

static bool read_number(const char *text, uint64_t *ret_number)
{
	char *end;

	*ret_number = strtoull(text, &end, 10);
	return end != text && !*end;
}

static bool read_steps(char *text, struct run_plan *plan)
{
	memset(plan->skips, true, sizeof(plan->skips));
	for (const char *word; (word = strsep(&text, ",")) && *word;) {
		uint64_t step;

		if (!read_number(word, &step) || step >= STEPS)
			return false;
		plan->skips[step] = false;
	}
	return true;
}

static bool read_mistake(const char *name, struct run_plan *plan)
{
	for (unsigned i = 0; i < FLEET_MISTAKE_COUNT; i++)
		if (!strcmp(mistakes[i].name, name)) {
			fleet_mistakes |= 1U << i;
			plan->sought = i;
			return true;
		}
	return false;
}

static bool read_options(int argc, char **argv, struct options *options)
{
	static const struct option table[] = {
		{"seed", required_argument, NULL, 's'},
		{"runs", required_argument, NULL, 'r'},
		{"keep", required_argument, NULL, 'k'},
		{"mistake", required_argument, NULL, 'm'},
		{"trace", no_argument, NULL, 't'},
		{"shrink", no_argument, NULL, 'h'},
		{"find-mistakes", no_argument, NULL, 'f'},
		{"all-paths", no_argument, NULL, 'a'},
		{0},
	};

	for (int letter; (letter = getopt_long(argc, argv, "", table, NULL)) != -1;) {
		if (letter == '?' || (letter == 's' && !read_number(optarg, &options->plan.seed)) ||
		    (letter == 'r' && !read_number(optarg, &options->runs)) ||
		    (letter == 'k' && !read_steps(optarg, &options->plan)) ||
		    (letter == 'm' && !read_mistake(optarg, &options->plan)))
			return false;
		options->plan.is_traced |= letter == 't';
		options->shrinks |= letter == 'h';
		options->finds_mistakes |= letter == 'f';
		options->needs_all_paths |= letter == 'a';
	}
	return optind == argc;
}

int main(int argc, char **argv)
{
	struct options options = {.plan = {.seed = 1, .sought = FLEET_MISTAKE_COUNT}, .runs = 1};
	uint64_t total, failed, missed;

	if (!read_options(argc, argv, &options)) {
		fputs(usage, stderr);
		return 2;
	}
	result = mmap(NULL, sizeof(*result), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
		      0);
	if (result == MAP_FAILED) {
		perror("mmap");
		return 1;
	}
	total = options.finds_mistakes ? FLEET_MISTAKE_COUNT : options.runs;
	failed = options.finds_mistakes ? find_mistakes(&options) : run_seeds(&options);
	missed = options.needs_all_paths ? count_missed_paths() : 0;
	printf("%llu passed, %llu failed\n", (unsigned long long)(total - failed),
	       (unsigned long long)(failed + missed));
	return failed || missed;
}
