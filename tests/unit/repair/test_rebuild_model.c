/* SPDX-License-Identifier: Apache-2.0 */
/* Random histories, donors and damage: a rebuild is exact, or it names the loss.  FIRST and RUNS in
 * the environment select other seeds. */
#include "tests/unit/repair/rig.h"

#include <sys/param.h>

static struct rig_random chance;

static int below(size_t limit)
{
	return (int)rig_random(&chance, limit);
}

static void compact_somewhere(struct site *site)
{
	int64_t revision = site->head - below(60);

	if (revision > MAX(store_compacted(site->rig.store), 1))
		assert_int_equal(rig_compact(&site->rig, revision, true), ERR_OK);
}

static void write_some(struct site *site, int count)
{
	for (int i = 0; i < count; i++) {
		int size = 1 + below(below(8) ? 500 : VALUE_BYTES);

		site_write(site, below(KEYS), below(4) ? size : 0);
		if (!below(150))
			compact_somewhere(site);
	}
}

static void damage(const char *path)
{
	static const size_t sizes[] = {2, 16, 512, DB_PAGE_BYTES, 4096, 16384};
	struct bytes file = file_contents(path);
	size_t size = sizes[below(6)], blocks = file.size / size;
	uint8_t data[16384] = {0};
	int kind = below(3);

	if (!blocks)
		return;
	for (size_t i = 0; kind == 1 && i < size; i++)
		data[i] = (uint8_t)below(256);
	if (kind == 2)
		memcpy(data, file.data + size * (size_t)below(blocks), size);
	overwrite(path, (off_t)size * below(below(6) ? blocks : MIN(blocks, 16384 / size)), data,
		  size);
}

/* The donor is older, or has compacted less or more than the damaged database. */
static void make_donor(struct site *site)
{
	int kind = below(3);

	site_copy(site);
	if (!kind)
		write_some(site, below(100));
	if (below(2))
		compact_somewhere(site);
	if (kind == 1) {
		rig_down(&site->rig);
		assert_int_equal(
			renameat2(AT_FDCWD, site->db, AT_FDCWD, site->copy, RENAME_EXCHANGE), 0);
		site_up(site);
	}
	for (int i = below(3); i; i--)
		damage(site->copy);
}

static bool run_once(struct site *site)
{
	write_some(site, 30 + below(300));
	if (below(4))
		make_donor(site);
	if (below(4))
		rig_down(&site->rig);
	else
		site_stop_with_index(site);
	for (int i = 1 + below(3); i; i--)
		damage(site->db);
	site->options.accepted = ~0u;
	site->options.is_confirmed = true;
	assert_int_equal(site_rebuild(site), ERR_OK);
	if (!(site->outcome.losses & LOSS_ROWS)) {
		site_verify(site);
		return true;
	}
	assert_null(site->index);
	site_up(site);
	assert_true(store_compacted(site->rig.store) > site->head);
	return false;
}

static uint64_t from_environment(const char *name, uint64_t usual)
{
	const char *text = getenv(name);

	return text ? strtoull(text, NULL, 10) : usual;
}

static void test_a_rebuild_is_exact_or_names_the_loss(void **state)
{
	uint64_t first = from_environment("FIRST", 1), runs = 60 * from_environment("RUNS", 1);
	uint64_t exact = 0;

	for (uint64_t seed = first; seed < first + runs; seed++) {
		fprintf(stderr, "FIRST=%llu\n", (unsigned long long)seed);
		chance.state = seed * UINT64_C(0x9e3779b97f4a7c15);
		site_setup(state);
		exact += run_once(*state);
		site_teardown(state);
	}
	assert_in_range(exact, runs / 2, runs - 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_rebuild_is_exact_or_names_the_loss)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
