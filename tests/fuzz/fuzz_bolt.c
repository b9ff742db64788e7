/* SPDX-License-Identifier: Apache-2.0 */
/* Databases of an etcd, damaged: a good one of a few pages, in which the input changes bytes.
 *
 * What must hold: it is refused in words, or each key is given once, with numbers that a store may
 * have, and a second reading gives the same. */
#include "shim/app/migrate/source.h"
#include "shim/app/migrate/tally.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/bolt_file.h"

#include <stdio.h>
#include <stdlib.h>

#define KEYS 7
#define CHANGES 40

static struct bolt_file good;
static char folder[FUZZ_PATH_BYTES];
static char path[FUZZ_PATH_BYTES + 16];

static void folder_remove(void)
{
	fuzz_folder_remove(folder);
}

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	(void)arg_count, (void)args;
	fuzz_quiet();
	fuzz_folder_make(folder);
	atexit(folder_remove);
	snprintf(path, sizeof(path), "%s/db", folder);
	bolt_file_init(&good);
	for (int64_t i = 0; i < CHANGES; i++) {
		char key[8];

		snprintf(key, sizeof(key), "key%lld", (long long)(i % KEYS));
		bolt_file_change(&good,
				 &(struct kv){.key = bytes_of_string(key),
					      .value = bytes_of("0123456789abcdef", (size_t)i % 16),
					      .create_revision = i % KEYS + 2,
					      .mod_revision = i + 2,
					      .version = i / KEYS + 1,
					      .lease = i % 3},
				 0, i % 11 == 10);
	}
	bolt_file_lease(&good, 1, 60);
	bolt_file_lease(&good, 2, 3600);
	bolt_file_end(&good);
	return 0;
}

struct reading {
	struct tally tally;
	int64_t leases;
};

static enum err on_key(void *context, const struct kv *kv, char *problem)
{
	struct reading *reading = context;

	(void)problem;
	tally_add(&reading->tally, kv); /* which reads all of it */
	fuzz_must(kv->key.size && kv->mod_revision > 0);
	return ERR_OK;
}

static enum err on_lease(void *context, int64_t id, int64_t ttl_seconds, char *problem)
{
	(void)id, (void)ttl_seconds, (void)problem;
	((struct reading *)context)->leases++;
	return ERR_OK;
}

static void read_twice(struct source *source)
{
	struct reading first = {.leases = 0}, second = {.leases = 0};
	char problem[STORE_PROBLEM_BYTES] = "";
	enum err e = source->read(
		source, &(struct sink){.key = on_key, .lease = on_lease, .context = &first},
		problem);

	fuzz_must(!e || problem[0]);
	if (!e) {
		fuzz_must(first.tally.keys == source->keys);
		e = source->read_again(source, &(struct sink){.key = on_key, .context = &second},
				       problem);
		fuzz_must(!e && tally_equal(&first.tally, &second.tally));
	}
	tally_fini(&first.tally);
	tally_fini(&second.tally);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_input input = fuzz_input_of(data, size);
	unsigned flags = fuzz_byte(&input); /* 1: checksums are made right, 2: it is cut */
	uint8_t *file = malloc(good.size);
	char problem[STORE_PROBLEM_BYTES] = "";
	struct source *source = NULL;
	size_t file_bytes = good.size;

	fuzz_must(file != NULL);
	memcpy(file, good.data, good.size);
	while (fuzz_more(&input)) {
		size_t at = fuzz_number(&input, 2) % good.size;

		file[at] = fuzz_byte(&input);
	}
	if (flags & 1)
		bolt_file_mend(file, good.size);
	if (flags & 2)
		file_bytes -= flags * 37 % good.size;
	fuzz_file_write(path, bytes_of(file, file_bytes));
	free(file);
	if (source_open_file(path, flags & 4 ? "key1" : "", &source, problem)) {
		fuzz_must(problem[0]);
		return 0;
	}
	read_twice(source);
	source->close(source);
	return 0;
}
