/* SPDX-License-Identifier: Apache-2.0 */
/* What clients write is told to the audit trail, key by key. */
#include "tests/unit/rpc/rpc_rig.h"

#include "shim/app/runtime/audit_trail.h"
#include "shim/base/audit_file.h"

#include <stdatomic.h>
#include <unistd.h>

static char trail[64];

static int setup(void **state)
{
	const struct audit_file_config config = {.path = trail};
	char problem[AUDIT_PROBLEM_BYTES];
	struct rpc_rig *rig;

	snprintf(trail, sizeof(trail), "/tmp/kedge-written.XXXXXX");
	close(mkstemp(trail));
	assert_int_equal(audit_file_open(&config, problem), ERR_OK);
	rig = rpc_rig_new(NULL);
	rig->rpc.config.writer_of = audit_writer_of;
	rig->rpc.config.on_written = audit_written;
	*state = rig;
	return 0;
}

static int teardown(void **state)
{
	rpc_rig_free(*state);
	return unlink(trail);
}

static void put(struct rpc_rig *rig, const char *key)
{
	Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;

	request.key = binary(key);
	request.value = binary("secret");
	assert_answer(rpc_rig_call(rig, KV_PATH("Put"), &request.base), ERR_OK);
}

/* Deletes `gone`, which is not there, and all from b on, then writes `new`. */
static void replace(struct rpc_rig *rig)
{
	Etcdserverpb__DeleteRangeRequest none = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	Etcdserverpb__DeleteRangeRequest rest = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	Etcdserverpb__PutRequest new = ETCDSERVERPB__PUT_REQUEST__INIT;
	Etcdserverpb__RequestOp ops[3], *list[3] = {&ops[0], &ops[1], &ops[2]};
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;

	for (int i = 0; i < 3; i++)
		etcdserverpb__request_op__init(&ops[i]);
	none.key = binary("0gone");
	rest.key = binary("b");
	rest.range_end = binary("x");
	new.key = binary("a/new");
	ops[0].request_case = ops[1].request_case =
		ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	ops[0].request_delete_range = &none;
	ops[1].request_delete_range = &rest;
	ops[2].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	ops[2].request_put = &new;
	txn.success = list;
	txn.n_success = 3;
	assert_answer(rpc_rig_call(rig, KV_PATH("Txn"), &txn.base), ERR_OK);
}

static void test_each_key_that_was_written_or_deleted_has_a_line(void **state)
{
	static const char *const said[] = {
		"\"verb\":\"put\",\"object\":\"b\",\"source\":\"192.0.2.1:999\",\"result\":"
		"\"done\","
		"\"revision\":2}",
		"\"verb\":\"put\",\"object\":\"c\",\"source\":\"192.0.2.1:999\",\"result\":"
		"\"done\","
		"\"revision\":3}",
		"\"verb\":\"delete\",\"object\":\"b\",\"source\":\"192.0.2.1:999\",\"result\":"
		"\"done\",\"detail\":\"2 deleted, from here up to x\",\"revision\":4}",
		"\"verb\":\"put\",\"object\":\"a/new\",\"source\":\"192.0.2.1:999\",\"result\":"
		"\"done\",\"revision\":4}",
	};
	struct rpc_rig *rig = *state;
	char line[LOG_LINE_BYTES_MAX];
	FILE *file;

	put(rig, "b");
	put(rig, "c");
	replace(rig);
	audit_file_close();
	file = fopen(trail, "r");
	assert_non_null(file);
	for (size_t i = 0; i < sizeof(said) / sizeof(*said); i++) {
		assert_non_null(fgets(line, sizeof(line), file));
		assert_null(strstr(line, "secret"));
		if (!strstr(line, said[i]))
			fail_msg("%s instead of %s", line, said[i]);
	}
	assert_null(fgets(line, sizeof(line), file));
	fclose(file);
}

/* --- who is gone before it is done ------------------------------------------------------------ */

struct gate { /* keeps the writer inside a batch */
	struct rig_op op;
	atomic_bool is_reached;
	atomic_bool is_open;
};

static enum err wait_at_gate(struct apply *apply, void *context)
{
	struct gate *gate = context;

	(void)apply;
	atomic_store(&gate->is_reached, true);
	while (!atomic_load(&gate->is_open))
		rpc_rig_pause();
	return ERR_OK;
}

static void close_gate(struct rpc_rig *rig, struct gate *gate)
{
	gate->op.op.kind = OP_APPLY;
	gate->op.op.in.apply.fn = wait_at_gate;
	gate->op.op.in.apply.context = gate;
	assert_int_equal(rig_submit(&rig->store, &gate->op), ERR_OK);
}

static void until_reached(struct gate *gate)
{
	while (!atomic_load(&gate->is_reached))
		rpc_rig_pause();
}

/* Else it would be enough to hang up to write unseen. */
static void test_who_hangs_up_is_named_all_the_same(void **state)
{
	static struct gate before, behind;
	Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;
	struct rpc_rig *rig = *state;
	char line[LOG_LINE_BYTES_MAX] = "";
	FILE *file;

	request.key = binary("k");
	request.value = binary("v");
	close_gate(rig, &before);
	until_reached(&before);
	rpc_rig_start(rig, KV_PATH("Put"), &request.base);
	for (int i = 0; i < 5; i++) /* until the writer has it */
		rpc_rig_turn(rig);
	close_gate(rig, &behind);
	atomic_store(&before.is_open, true);
	until_reached(&behind); /* in one batch with the write, which has begun */
	rpc_rig_disconnect(rig);
	atomic_store(&behind.is_open, true);
	while (!list_is_empty(&rig->rpc.writes)) {
		uv_run(loop_uv(rig->loop), UV_RUN_NOWAIT);
		rpc_rig_pause();
	}
	audit_file_close();
	file = fopen(trail, "r");
	assert_non_null(file);
	assert_non_null(fgets(line, sizeof(line), file));
	assert_non_null(strstr(line, "\"object\":\"k\",\"source\":\"192.0.2.1:999\""));
	fclose(file);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			test_each_key_that_was_written_or_deleted_has_a_line, setup, teardown),
		cmocka_unit_test_setup_teardown(test_who_hangs_up_is_named_all_the_same, setup,
						teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
