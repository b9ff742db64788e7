/* SPDX-License-Identifier: Apache-2.0 */
/* The merge of a pair's identity bundles.
 *
 * An input has the base, this member's side and the leader's side, with form feeds between them.
 * The first byte of a side chooses its CAs and markers.  The rest is its sites.txt or site.pem. */
#include "tests/fuzz/fuzz.h"

#include "shim/base/slice.h"
#include "sync/enrol/bundle_merge.h"
#include "sync/enrol/hub_internal.h"
#include "sync/enrol/identity.h"
#include "sync/enrol/markers.h"

#define CA_COUNT 4
#define IS_SITE 0x10
#define IS_PAUSED 0x20
#define IS_REPLACING 0x40

static struct buffer cas[CA_COUNT]; /* the first one stays empty */
static char problem[ENROL_PROBLEM_BYTES];

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	(void)arg_count, (void)args;
	fuzz_quiet();
	for (int i = 1; i < CA_COUNT; i++) {
		struct pair ca = {0};

		cas[i] = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
		fuzz_must(!pair_make(NULL, INT64_C(2000000000) + i, &ca, problem));
		fuzz_must(key_print(ca.key, &cas[i]) && certificate_print(ca.certificate, &cas[i]));
		pair_fini(&ca);
	}
	return 0;
}

static void put_if(bool exists, struct buffer *bundle, const char *name, struct bytes contents)
{
	fuzz_must(!exists || identity_bundle_put(bundle, name, contents));
}

static struct buffer make_side(struct bytes text)
{
	struct buffer side = BUFFER_INIT(IDENTITY_BUNDLE_BYTES_MAX);
	struct fuzz_input input = fuzz_input_of(text.data, text.size);
	const unsigned bits = fuzz_byte(&input);
	const unsigned ca = bits % CA_COUNT, next = bits / CA_COUNT % CA_COUNT;

	put_if(ca, &side, CA_FILE, buffer_bytes(&cas[ca]));
	put_if(next, &side, NEXT_FILE, buffer_bytes(&cas[next]));
	put_if(bits & IS_PAUSED, &side, "paused", BYTES_LITERAL(""));
	put_if(bits & IS_REPLACING, &side, MARKER_REPLACING, BYTES_LITERAL(""));
	put_if(text.size, &side, bits & IS_SITE ? IDENTITY_FILE : LIST_FILE, fuzz_rest(&input));
	return side;
}

static bool has_both(struct bytes merged, struct bytes side, const char *one, const char *other)
{
	return identity_bundle_same_file(merged, side, one) &&
	       identity_bundle_same_file(merged, side, other);
}

/* Files that belong together come from one member, and a merged list can be read again. */
static void check_merged(const struct bundle_sides *sides, struct bytes merged)
{
	struct site_list list = {0};
	struct bytes text;

	fuzz_must(!identity_bundle_check(merged, problem));
	fuzz_must(has_both(merged, sides->ours, CA_FILE, NEXT_FILE) ||
		  has_both(merged, sides->leaders, CA_FILE, NEXT_FILE));
	fuzz_must(has_both(merged, sides->ours, IDENTITY_FILE, MARKER_REPLACING) ||
		  has_both(merged, sides->leaders, IDENTITY_FILE, MARKER_REPLACING));
	if (identity_bundle_same_file(merged, sides->leaders, LIST_FILE))
		return;
	fuzz_must(!identity_bundle_same_file(sides->base, sides->ours, LIST_FILE));
	fuzz_must(identity_bundle_find(merged, LIST_FILE, &text));
	fuzz_must_say(!list_parse(text, &list, problem), problem);
	list_fini(&list);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes rest = bytes_of(data, size);
	struct buffer base = make_side(slice_cut(&rest, '\f'));
	struct buffer ours = make_side(slice_cut(&rest, '\f'));
	struct buffer leaders = make_side(rest), merged = BUFFER_INIT(IDENTITY_BUNDLE_BYTES_MAX);
	const struct bundle_sides sides = {buffer_bytes(&base), buffer_bytes(&ours),
					   buffer_bytes(&leaders)};
	struct bundle_conflicts conflicts;

	(void)identity_bundle_check(bytes_of(data, size), problem);
	fuzz_must(!bundle_merge(&sides, &merged, &conflicts));
	check_merged(&sides, buffer_bytes(&merged));
	buffer_fini(&base);
	buffer_fini(&ours);
	buffer_fini(&leaders);
	buffer_fini(&merged);
	return 0;
}
