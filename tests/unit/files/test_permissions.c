/* SPDX-License-Identifier: Apache-2.0 */
/* test_permissions.c - a lack of memory never leaves a change of users or roles half done,
 * and never permits the takeover of a protected Lease. */
#include "shim/store/deferred_loss.h"
#include "shim/store/sync.h"
#include "sync/kube/takeover_guard.h"
#include "tests/unit/auth/permission_rig.h"
#include "tests/unit/files/failing.h"

#define HASH BYTES_LITERAL("hash")

static enum err grant(struct users *users, const char *role, uint8_t key,
		      Authpb__Permission__Type type)
{
	Authpb__Permission permission = AUTHPB__PERMISSION__INIT;

	permission.key = (ProtobufCBinaryData){1, &key};
	permission.permtype = type;
	return users_grant(users, role, &permission);
}

/* Makes every kind of change.  In the end, ann may only read the key "a". */
static bool change_fails(struct arena *arena, struct permission *ret_permissions)
{
	const Authpb__Permission__Type all = AUTHPB__PERMISSION__TYPE__READWRITE;
	struct users empty, users;

	return users_read(&empty, arena, BYTES_LITERAL("")) || users_draft(&empty, arena, &users) ||
	       users_add(&users, "root", HASH, true) || users_reset_root(&users, HASH) ||
	       users_grant_role(&users, "root", "root") || users_enable(&users) ||
	       users_add(&users, "ann", BYTES_LITERAL("old"), false) ||
	       users_set_hash(&users, "ann", HASH) || users_add_role(&users, "kept") ||
	       users_grant_role(&users, "ann", "kept") || users_add_role(&users, "deleted") ||
	       users_grant_role(&users, "ann", "deleted") || users_delete_role(&users, "deleted") ||
	       users_grant_role(&users, "ann", "root") ||
	       users_revoke_role(&users, "ann", "root") || grant(&users, "kept", 'a', all) ||
	       grant(&users, "kept", 'b', all) ||
	       grant(&users, "kept", 'a', AUTHPB__PERMISSION__TYPE__READ) ||
	       users_revoke(&users, "kept", BYTES_LITERAL("b"), BYTES_LITERAL("")) ||
	       permission_init(ret_permissions, &users);
}

static bool ann_may(const struct permission *permissions, enum permission_kind what,
		    const char *key)
{
	const struct asker ann = {"ann", permissions->users.record->revision};

	return !permission_check_range(permissions, &ann, what, bytes_of_string(key),
				       BYTES_LITERAL(""));
}

static void test_a_change_takes_full_effect_or_fails(void **state)
{
	struct arena arena;

	(void)state;
	for (failing_start(FAIL_MEMORY); failing_next(); arena_fini(&arena)) {
		struct permission permissions;
		bool has_failed;

		arena_init(&arena, SIZE_MAX);
		failing_arm();
		has_failed = change_fails(&arena, &permissions);
		failing_disarm(has_failed);
		if (has_failed)
			continue;
		assert_true(ann_may(&permissions, MAY_READ, "a"));
		assert_false(ann_may(&permissions, MAY_WRITE, "a") ||
			     ann_may(&permissions, MAY_READ, "b"));
		assert_int_equal(users_find(&permissions.users, "ann")->n_roles, 1);
		assert_int_equal(users_find(&permissions.users, "ann")->password.len, HASH.size);
		assert_int_equal(users_find(&permissions.users, "root")->password.len, HASH.size);
	}
}

#define LEASE(holder) \
	BYTES_LITERAL("{\"kind\":\"Lease\",\"apiVersion\":\"coordination.k8s.io/v1\"," \
		      "\"metadata\":{\"name\":\"x\"},\"spec\":{\"holderIdentity\":\"" holder \
		      "\",\"leaseDurationSeconds\":15,\"renewTime\":\"1\"}}\n")

WRAP(deferred_loss_read, enum err, (struct apply * apply, struct deferred_loss *ret_loss))
{
	(void)apply;
	*ret_loss = (struct deferred_loss){.revision = 1};
	return ERR_OK;
}

WRAP(apply_get, enum err, (struct apply * apply, struct bytes key, struct apply_row *ret_row))
{
	(void)apply;
	*ret_row = (struct apply_row){.live = true, .kv = {.key = key, .value = LEASE("one")}};
	return ERR_OK;
}

static void test_a_lease_stays_protected(void **state)
{
	const struct bytes key = BYTES_LITERAL("/registry/leases/shop/x");

	(void)state;
	for (failing_start(FAIL_MEMORY); failing_next();)
		assert_false(FAILING(!takeover_guard_check(NULL, key, LEASE("two"))));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		failing_test(test_a_change_takes_full_effect_or_fails),
		failing_test(test_a_lease_stays_protected),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
