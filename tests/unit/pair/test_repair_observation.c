/* SPDX-License-Identifier: Apache-2.0 */
/* test_repair_observation.c - a member bases its repair on what its verifier and its disk
 * report. */
#define core_write_facts fake_core_write_facts
#define verifier_request fake_verifier_request
#define verifier_state fake_verifier_state
#include "shim/pair/repair/repair.c" /* NOLINT(bugprone-suspicious-include) */

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cmocka.h>

#define DATABASE_BYTES ((int64_t)(8 * MIB))
#define REQUEST 7

static char directory[PATH_MAX / 2], database[PATH_MAX];
static struct pair_core member;
static struct pair_repair subject;
static struct verifier_state found;
static int64_t free_bytes;
static unsigned restarts;

struct verifier_state fake_verifier_state(struct verifier *verifier)
{
	(void)verifier;
	return found;
}

uint64_t fake_verifier_request(struct verifier *verifier)
{
	(void)verifier;
	return REQUEST;
}

bool fake_core_write_facts(struct pair_core *core)
{
	(void)core;
	return true;
}

/* This replaces the function of libc. */
int statvfs(const char *path, struct statvfs *disk)
{
	(void)path;
	*disk = (struct statvfs){
		.f_frsize = 1, .f_blocks = 4 * DATABASE_BYTES, .f_bavail = free_bytes};
	return 0;
}

static void count_restart(void *context)
{
	(void)context;
	restarts++;
}

static int set_up(void **state)
{
	const char *temporary = getenv("TMPDIR");
	int fd;

	(void)state;
	snprintf(directory, sizeof(directory), "%s/kedge-XXXXXX", temporary ? temporary : "/tmp");
	assert_non_null(mkdtemp(directory));
	snprintf(database, sizeof(database), "%s/" STORE_DB_NAME, directory);
	fd = creat(database, 0600);
	assert_int_equal(ftruncate(fd, DATABASE_BYTES), 0);
	member = (struct pair_core){.data_dir = directory,
				    .hooks.on_repair = count_restart,
				    .election.role = PAIR_DEGRADED,
				    .lock = PTHREAD_MUTEX_INITIALIZER};
	subject = (struct pair_repair){.core = &member, .verifier = (void *)&found};
	donor_init(&subject.donor, &member);
	found = (struct verifier_state){0};
	free_bytes = 3 * DATABASE_BYTES;
	restarts = 0;
	return close(fd);
}

static int tear_down(void **state)
{
	(void)state;
	return unlink(database) || rmdir(directory);
}

static void expect_step(enum repair_step step, unsigned restart_count)
{
	update(&subject);
	assert_int_equal(member.status.repair, step);
	assert_int_equal(restarts, restart_count);
}

static void a_repair_waits_until_the_damage_is_confirmed(void **state)
{
	(void)state;
	found.is_damaged = true;
	expect_step(REPAIR_NONE, 0);
	found.is_confirmed = found.is_repairable = true;
	expect_step(REPAIR_UNDER_WAY, 1);
}

static void a_repair_waits_for_free_space(void **state)
{
	(void)state;
	found.is_damaged = found.is_confirmed = found.is_repairable = true;
	free_bytes = DATABASE_BYTES + 1; /* The reserve must stay free too. */
	expect_step(REPAIR_NO_SPACE, 0);
	free_bytes = 3 * DATABASE_BYTES;
	expect_step(REPAIR_UNDER_WAY, 1);
}

static enum member_integrity integrity_after(uint64_t passed, bool is_damaged)
{
	found = (struct verifier_state){.passed = passed, .is_damaged = is_damaged};
	repair_receive(&subject, &(struct peer_state_message){.integrity = INTEGRITY_DAMAGED});
	return subject.own;
}

static void only_a_new_and_clean_check_verifies_a_member(void **state)
{
	(void)state;
	assert_int_equal(integrity_after(REQUEST - 1, false), INTEGRITY_UNVERIFIED);
	assert_int_equal(integrity_after(REQUEST, false), INTEGRITY_VERIFIED);
	assert_int_equal(integrity_after(REQUEST, true), INTEGRITY_UNVERIFIED);
}

static void an_acknowledgment_accepts_only_a_reported_loss(void **state)
{
	(void)state;
	repair_acknowledge(&subject);
	member.status.is_suspended = true;
	member.status.repair = REPAIR_PEER_AWAY;
	repair_acknowledge(&subject);
	assert_false(subject.accepts_loss);
	member.status.repair = REPAIR_PEER_BEHIND;
	repair_acknowledge(&subject);
	assert_true(subject.accepts_loss);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_repair_waits_until_the_damage_is_confirmed,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_repair_waits_for_free_space, set_up, tear_down),
		cmocka_unit_test_setup_teardown(only_a_new_and_clean_check_verifies_a_member,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(an_acknowledgment_accepts_only_a_reported_loss,
						set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
