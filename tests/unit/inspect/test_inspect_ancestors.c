/* SPDX-License-Identifier: Apache-2.0 */
/* Random edits of one spec at a site and its twin, with delayed messages and faults.
 *
 * Each edit sets one part to one of three values, so many edits revert earlier ones.  It also adds
 * an annotation with its number, so a spec shows which edits it includes.  If the site combined two
 * specs with a wrong ancestor, a part would lack the value of its newest edit. */
#include "sync/core/engine/combine/combiner.h"
#include "tests/unit/inspect/api_server.h"
#include "tests/unit/sync/random.h"

#define PARTS 4
#define EDITS_MAX 40
#define DELAYED_MAX 4096

struct seen_spec {
	uint64_t edits; /* a bit for each */
	int values[PARTS];
};

static struct {
	uint64_t seen; /* the edits that its client saw */
	int part, value;
	size_t side;
} edits[EDITS_MAX];
static size_t edit_count;
static unsigned combinations;

static struct {
	struct rig_link *link;
	struct buffer bytes;
} delayed[2][DELAYED_MAX];
static size_t delayed_first[2], delayed_end[2];
static bool is_connected;

static void write_spec(size_t side, const struct seen_spec *spec)
{
	char text[2048], annotations[1024] = "";

	for (size_t i = 0, used = 0; i < EDITS_MAX; i++)
		if (spec->edits >> i & 1)
			used += (size_t)snprintf(annotations + used, sizeof(annotations) - used,
						 ",\"e%02zu\":\"\"", i);
	snprintf(text, sizeof(text),
		 "{\"kind\":\"Deployment\",\"apiVersion\":\"apps/v1\",\"metadata\":{\"name\":"
		 "\"web\",\"uid\":\"w\",\"generation\":1},\"spec\":{\"strategy\":\"p0=%d\","
		 "\"template\":{\"metadata\":{\"annotations\":{\"a\":\"p1=%d\"%s}},\"spec\":{"
		 "\"containers\":[{\"name\":\"app\",\"image\":\"p2=%d\"},{\"name\":\"log\","
		 "\"image\":\"p3=%d\"}]}}}}",
		 spec->values[0], spec->values[1], annotations, spec->values[2], spec->values[3]);
	rig_put(&rig.sites[side], WEB, text);
}

static struct seen_spec read_spec(size_t side)
{
	const char *value = rig_get(&rig.sites[side], WEB);
	struct seen_spec spec = {0};
	char text[32];

	for (size_t i = 0; i < edit_count; i++) {
		snprintf(text, sizeof(text), "\"e%02zu\"", i);
		spec.edits |= (uint64_t)(strstr(value, text) != NULL) << i;
	}
	for (int part = 0; part < PARTS; part++) {
		snprintf(text, sizeof(text), "p%d=", part);
		spec.values[part] = strstr(value, text)[3] - '0';
	}
	return spec;
}

static void edit(size_t side)
{
	struct seen_spec spec = read_spec(side);
	int part = (int)random_below(PARTS);

	if (edit_count == EDITS_MAX)
		return;
	spec.values[part] = (spec.values[part] + 1 + (int)random_below(2)) % 3;
	edits[edit_count].seen = spec.edits;
	edits[edit_count].part = part;
	edits[edit_count].value = spec.values[part];
	edits[edit_count].side = side;
	spec.edits |= UINT64_C(1) << edit_count++;
	write_spec(side, &spec);
}

/* --- the oracle ------------------------------------------------------------------------------- */

static bool has_newest_value(const struct seen_spec *spec, int part)
{
	uint64_t replaced = 0;
	bool is_edited = false;

	for (size_t i = edit_count; i-- > 0;) {
		if (!(spec->edits >> i & 1) || edits[i].part != part)
			continue;
		if (!(replaced >> i & 1) && edits[i].value == spec->values[part])
			return true;
		replaced |= edits[i].seen;
		is_edited = true;
	}
	return !is_edited && !spec->values[part];
}

static void check(size_t side)
{
	struct seen_spec spec = read_spec(side);
	bool is_written = !spec.edits;

	for (size_t i = 0; i < edit_count; i++) {
		if (spec.edits >> i & 1)
			assert_int_equal(edits[i].seen & ~spec.edits, 0);
		is_written |= spec.edits == (edits[i].seen | UINT64_C(1) << i);
	}
	for (int part = 0; part < PARTS; part++)
		assert_true(has_newest_value(&spec, part));
	combinations += !is_written;
}

/* --- the link --------------------------------------------------------------------------------- */

static bool delay(struct rig_link *link, struct bytes message)
{
	size_t to = link->to->number, at = delayed_end[to]++ % DELAYED_MAX;

	assert_in_range(delayed_end[to] - delayed_first[to], 1, DELAYED_MAX);
	delayed[to][at].link = link;
	delayed[to][at].bytes = BUFFER_INIT(MESSAGE_BYTES_MAX);
	assert_true(buffer_append(&delayed[to][at].bytes, message));
	return true;
}

static void release(size_t to, size_t count)
{
	for (; count && delayed_first[to] < delayed_end[to]; count--) {
		size_t at = delayed_first[to]++ % DELAYED_MAX;

		if (is_connected)
			rig_deliver(delayed[to][at].link, buffer_bytes(&delayed[to][at].bytes));
		buffer_fini(&delayed[to][at].bytes);
		check(to);
	}
}

static void set_link(bool is_up)
{
	if (is_up && !is_connected)
		rig_connect(&rig, HUB, BERLIN);
	if (!is_up && is_connected) {
		part();
		rig.link_count = 0;
	}
	is_connected = is_up;
	for (size_t to = 0; to < 2 && !is_up; to++)
		release(to, SIZE_MAX);
}

static void exchange(unsigned rounds)
{
	for (unsigned i = 0; i < rounds; i++) {
		rig_step(&rig);
		if (!random_below(3) && answer_api())
			check(BERLIN);
		release(random_below(2), 1 + random_below(4));
	}
}

static void take_step(void)
{
	unsigned choice = random_below(100);
	size_t side = random_below(2);
	if (choice < 35) {
		edit(side);
	} else if (choice < 65) {
		exchange(1 + random_below(4));
	} else if (choice < 80) {
		set_link(true);
		exchange(40);
	} else if (choice < 90) {
		set_link(!is_connected);
	} else if (choice < 93) {
		set_link(false);
		if (side == HUB)
			restart(HUB);
		else
			restart_site();
	} else if (choice < 96) {
		rig_compact(&rig.sites[side]);
	} else if (choice < 98) {
		rig.now_ms += COMBINER_PATIENCE_MS;
		engine_tick(site->engine);
	} else if (!is_connected) {
		ask(HUB, "pending approve --all");
	}
}

static void test_a_combination_undoes_no_edit(void **state)
{
	(void)state;
	random_start(__func__);
	for (unsigned runs = random_runs(100); runs > 0; runs--) {
		transfer = BY_WINDOW;
		start_twin("{}");
		hub->config.hold_revisions = site->config.hold_revisions = random_below(2);
		edit_count = 0;
		write_spec(random_below(2), &(struct seen_spec){0});
		deliver();
		set_gates(HUB, random_below(2) ? "{}" : "{on-reconnect: hold}");
		start_api(WEB);
		rig.spy = delay;
		for (int step = 0; step < 80; step++)
			take_step();
		set_link(false);
		rig.spy = NULL;
		/* The hub's gate also holds a version that the site writes again. */
		for (int round = 0; round < 3; round++) {
			deliver();
			ask(HUB, "pending approve --all");
			deliver();
			serve_api();
			check(BERLIN);
		}
		finish();
	}
	printf("%u views of a combination\n", combinations);
	assert_true(combinations > 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_combination_undoes_no_edit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
