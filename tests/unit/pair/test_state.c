/* SPDX-License-Identifier: Apache-2.0 */
/* test_state.c - a member's state survives torn writes, and a damaged join token is refused. */
#include "shim/pair/state.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static char directory[64];
static char problem[PAIR_PROBLEM_BYTES];

static struct member_record some_member(void)
{
	struct member_record member = {
		.pair = {1, 2, 3},
		.index = 1,
		.key = "a key",
		.listen = {"10.0.0.1:2392", "[::1]:2392"},
		.others = {"10.0.0.2:2392"},
		.witness = "nas.local:2393",
		.facts = {.epoch = 7, .in_sync = true, .floor = 1LL << 40, .foreign_from = 9},
	};

	return member;
}

static int set_up(void **state)
{
	(void)state;
	snprintf(directory, sizeof(directory), "/tmp/kedge-pair-XXXXXX");
	return !mkdtemp(directory);
}

static int tear_down(void **state)
{
	char command[128];

	(void)state;
	snprintf(command, sizeof(command), "rm -rf %s", directory);
	return system(command);
}

static void spoil(off_t at)
{
	char path[128];
	FILE *file;

	snprintf(path, sizeof(path), "%s/pair/state", directory);
	file = fopen(path, "r+");
	assert_non_null(file);
	assert_int_equal(fseeko(file, at, SEEK_SET), 0);
	assert_int_equal(fwrite("torn", 1, 4, file), 4);
	fclose(file);
}

static void what_was_written_is_read(void **state)
{
	struct member_record member = some_member();
	struct pair_state made, read;

	(void)state;
	assert_int_equal(pair_state_open(directory, &read, problem), ERR_KEY_NOT_FOUND);
	assert_int_equal(pair_state_make(directory, &member, &made, problem), ERR_OK);
	made.member.facts.epoch = 8;
	assert_int_equal(pair_state_write(&made, problem), ERR_OK);
	pair_state_close(&made);
	assert_int_equal(pair_state_open(directory, &read, problem), ERR_OK);
	member.facts.epoch = 8;
	assert_memory_equal(&read.member, &member, sizeof(member));
	pair_state_close(&read);
}

/* Writes 1, 2 and 3 went to the slots 1, 0 and 1. */
static void a_torn_write_leaves_the_one_before(void **state)
{
	struct member_record member = some_member();
	struct pair_state made, read;

	(void)state;
	assert_int_equal(pair_state_make(directory, &member, &made, problem), ERR_OK);
	for (made.member.facts.epoch = 8; made.member.facts.epoch < 10; made.member.facts.epoch++)
		assert_int_equal(pair_state_write(&made, problem), ERR_OK);
	pair_state_close(&made);
	spoil(SLOT_BYTES + 40);
	assert_int_equal(pair_state_open(directory, &read, problem), ERR_OK);
	assert_int_equal(read.member.facts.epoch, 8);
	/* The next write goes to the slot of the torn one. */
	read.member.facts.epoch = 11;
	assert_int_equal(pair_state_write(&read, problem), ERR_OK);
	pair_state_close(&read);
	spoil(40);
	assert_int_equal(pair_state_open(directory, &read, problem), ERR_OK);
	assert_int_equal(read.member.facts.epoch, 11);
	pair_state_close(&read);
	spoil(SLOT_BYTES + 40);
	assert_int_equal(pair_state_open(directory, &read, problem), ERR_DAMAGED);
	assert_non_null(strstr(problem, "corrupt"));
}

static void an_invitation_is_whole_or_refused(void **state)
{
	struct buffer text = BUFFER_INIT(INVITATION_BYTES_MAX), broken = BUFFER_INIT(4096);
	struct member_record member = some_member(), read;
	struct bytes whole;

	(void)state;
	assert_int_equal(invitation_print(&member, &text), ERR_OK);
	whole = buffer_bytes(&text);
	assert_int_equal(invitation_parse(whole, &read, problem), ERR_OK);
	assert_memory_equal(&read, &member, sizeof(member));
	/* An email may have wrapped the token, and surrounding text may have been copied with
	 * it. */
	assert_true(buffer_append(&broken, BYTES_LITERAL("> $ kedge pair join \"")) &&
		    buffer_append(&broken, bytes_of(whole.data, 50)) &&
		    buffer_append(&broken, BYTES_LITERAL("=\r\n>  ")) &&
		    buffer_append(&broken, bytes_of(whole.data + 50, whole.size - 50)) &&
		    buffer_append(&broken, BYTES_LITERAL("\xe2\x80\x9d --data-dir DIR\n")));
	assert_int_equal(invitation_parse(buffer_bytes(&broken), &read, problem), ERR_OK);
	assert_memory_equal(&read, &member, sizeof(member));
	while (whole.data[whole.size - 1] == '=') /* the padding is optional */
		whole.size--;
	for (size_t size = 0; size < whole.size; size++)
		assert_int_equal(invitation_parse(bytes_of(whole.data, size), &read, problem),
				 ERR_MALFORMED);
	for (size_t at = 0; at + 1 < whole.size; at++) { /* the last letter may have unused bits */
		uint8_t was = whole.data[at];

		((uint8_t *)(uintptr_t)whole.data)[at] = was == 'x' ? 'y' : 'x';
		assert_int_equal(invitation_parse(whole, &read, problem), ERR_MALFORMED);
		((uint8_t *)(uintptr_t)whole.data)[at] = was;
	}
	assert_int_equal(invitation_parse(BYTES_LITERAL("kedge1.abc"), &read, problem),
			 ERR_MALFORMED);
	assert_non_null(strstr(problem, "kedge join"));
	buffer_fini(&text);
	buffer_fini(&broken);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(what_was_written_is_read, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_torn_write_leaves_the_one_before, set_up,
						tear_down),
		cmocka_unit_test(an_invitation_is_whole_or_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
