/* SPDX-License-Identifier: Apache-2.0 */
/* test_obstacle.c - what keeps the store from writing is named, and the store goes on afterwards.
 *
 * The other process is made before this one opens anything: what SQLite knows of open files must
 * not be shared. */
#include "shim/store/db/room.h"
#include "shim/store/internal.h"
#include "shim/store/write/writer.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define PATIENCE_MS 20

struct duel {
	struct rig rig;
	pid_t rival;
	int to_rival;
};

/* --- the other process ------------------------------------------------------------------------ */

/* Each line is SQL, or the path of a database; each is answered with one byte. */
static void be_rival(int socket)
{
	FILE *lines = fdopen(socket, "r+");
	sqlite3 *db = NULL;
	char line[256];

	while (lines && fgets(line, sizeof(line), lines)) {
		int code;

		line[strcspn(line, "\n")] = 0;
		code = line[0] == '/' ? sqlite3_open(line, &db)
				      : sqlite3_exec(db, line, NULL, NULL, NULL);
		if (write(socket, code == SQLITE_OK ? "+" : "-", 1) != 1)
			break;
	}
	_exit(0);
}

static void tell(const struct duel *place, const char *line)
{
	char text[300], answer = 0;
	int size = snprintf(text, sizeof(text), "%s\n", line);

	assert_int_equal(write(place->to_rival, text, (size_t)size), size);
	assert_int_equal(read(place->to_rival, &answer, 1), 1);
	assert_int_equal(answer, '+');
}

static int setup(void **state)
{
	struct duel *place = calloc(1, sizeof(*place));
	int sockets[2];

	assert_non_null(place);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, sockets), 0);
	place->rival = fork();
	assert_true(place->rival >= 0);
	if (!place->rival) {
		close(sockets[0]);
		be_rival(sockets[1]);
	}
	close(sockets[1]);
	place->to_rival = sockets[0];
	rig_open(&place->rig);
	rig_put(&place->rig, "a", "1");
	tell(place, place->rig.store->db_path);
	*state = place;
	return 0;
}

static int teardown(void **state)
{
	struct duel *place = *state;

	close(place->to_rival);
	assert_int_equal(waitpid(place->rival, NULL, 0), place->rival);
	rig_close(&place->rig);
	free(place);
	return 0;
}

/* --- what is seen ----------------------------------------------------------------------------- */

static struct op put_op(const char *key)
{
	return (struct op){.kind = OP_PUT, .in.put = {.key = bytes_of_string(key)}};
}

static void assert_obstacle(const struct duel *place, const char *cause, const char *part)
{
	struct store_obstacle obstacle;

	assert_true(store_refuses(place->rig.store, &obstacle));
	assert_string_equal(obstacle.cause, cause);
	assert_non_null(strstr(obstacle.text, part));
	assert_true(obstacle.mend[0]);
}

static void assert_none(const struct duel *place)
{
	struct store_obstacle obstacle;

	assert_false(store_refuses(place->rig.store, &obstacle));
}

static enum err impatient(struct apply *apply, void *context)
{
	const struct duel *place = context;

	(void)apply;
	sqlite3_busy_timeout(place->rig.store->writer->conn.db, PATIENCE_MS);
	return ERR_OK;
}

static void make_impatient(struct duel *place)
{
	struct op op = {.kind = OP_APPLY, .in.apply = {impatient, place}};

	assert_int_equal(rig_do(&place->rig, &op), ERR_OK);
}

/* --- locks ------------------------------------------------------------------------------------ */

static void test_a_write_waits_for_a_lock(void **state)
{
	struct duel *place = *state;
	struct rig_op put = {.op = put_op("b")};
	struct store_obstacle obstacle;
	char pid[16];

	snprintf(pid, sizeof(pid), " %d ", (int)place->rival);
	tell(place, "BEGIN IMMEDIATE");
	assert_int_equal(rig_submit(&place->rig, &put), ERR_OK);
	while (!store_refuses(place->rig.store, &obstacle))
		usleep(1000);
	assert_obstacle(place, "locked", pid);
	assert_non_null(rig_get(&place->rig, "a", 0)); /* reads go on */
	tell(place, "ROLLBACK");
	assert_int_equal(rig_wait(&put), ERR_OK);
	assert_none(place);
}

static void test_a_lock_that_stays_refuses_writes_and_no_more(void **state)
{
	struct duel *place = *state;
	struct op put = put_op("b");
	int64_t head = store_head(place->rig.store);

	make_impatient(place);
	tell(place, "BEGIN IMMEDIATE");
	assert_int_equal(rig_do(&place->rig, &put), ERR_LOCKED);
	assert_int_equal(rig_do(&place->rig, &put), ERR_LOCKED);
	assert_int_equal(store_head(place->rig.store), head);
	assert_int_equal(store_alarms(place->rig.store), 0);
	assert_obstacle(place, "locked", "has locked");
	tell(place, "ROLLBACK");
	assert_int_equal(rig_do(&place->rig, &put), ERR_OK);
	assert_int_equal(store_head(place->rig.store), head + 1);
	assert_none(place);
}

static void test_who_reads_without_end_is_named(void **state)
{
	struct duel *place = *state;
	struct op put = put_op("b");
	struct store_stats stats;
	char pid[16];

	snprintf(pid, sizeof(pid), " %d ", (int)place->rival);
	tell(place, "BEGIN");
	tell(place, "SELECT count(*) FROM log");
	rig_put(&place->rig, "a", "2");
	place->rig.store->writer->checkpoint.pages_max = 1;
	assert_int_equal(rig_do(&place->rig, &put), ERR_HELD);
	assert_obstacle(place, "held", pid);
	store_stats(place->rig.store, &stats);
	assert_int_equal(stats.commits_failed, 1); /* there is an alert for that */
	tell(place, "ROLLBACK");
	place->rig.store->writer->checkpoint.retry_ns = 0; /* a second later */
	assert_int_equal(rig_do(&place->rig, &put), ERR_OK);
	assert_none(place);
}

/* --- space ------------------------------------------------------------------------------------ */

static void test_an_alarm_without_a_cause_says_so(void **state)
{
	struct duel *place = *state;
	struct op raise = {.kind = OP_ALARM_SET, .in.alarm = ALARM_NOSPACE};
	struct op clear = {.kind = OP_ALARM_CLEAR, .in.alarm = ALARM_NOSPACE};

	assert_int_equal(rig_do(&place->rig, &raise), ERR_OK);
	assert_obstacle(place, "alarm", "space is available");
	place->rig.store->quota_bytes = 1;
	assert_obstacle(place, "quota", "quota");
	obstacle_note(place->rig.store, ERR_NO_SPACE, true);
	assert_obstacle(place, "user-quota", "user");
	obstacle_note(place->rig.store, ERR_NO_SPACE, false);
	if (room_bytes(place->rig.store, ROOM_FOR_CLIENTS) > 2 * (int64_t)DISK_RESERVE_BYTES)
		assert_obstacle(place, "disk-full", "although it now reports");
	assert_int_equal(rig_do(&place->rig, &clear), ERR_OK);
	assert_none(place);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_write_waits_for_a_lock),
		TEST(test_a_lock_that_stays_refuses_writes_and_no_more),
		TEST(test_who_reads_without_end_is_named),
		TEST(test_an_alarm_without_a_cause_says_so),
	};

	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
