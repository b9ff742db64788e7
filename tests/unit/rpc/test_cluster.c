/* SPDX-License-Identifier: Apache-2.0 */
/* What clients can change of the cluster.  Restarts and a real pair: tests/cli. */
#include "tests/unit/rpc/rpc_rig.h"

#define URLS(...) ((const char *const[]){__VA_ARGS__, NULL})
#define NO_URLS ((const char *const[]){NULL})
#define DEFAULT_URL "http://localhost:2380"

static struct lead_member other; /* id 0: it was never heard */

static const struct lead_member *tell_other(void *context)
{
	(void)context;
	return other.id ? &other : NULL;
}

static int setup(void **state)
{
	static const char *const urls[] = {"http://b:1", NULL};
	struct rpc_rig *rig = rpc_rig_new(NULL);

	other = (struct lead_member){.name = "b", .client_urls = urls, .peer_urls = urls};
	rig->rpc.config.lead.other = tell_other;
	*state = rig;
	return 0;
}

static int teardown(void **state)
{
	rpc_rig_free(*state);
	return 0;
}

/* --- MemberUpdate --- */

static size_t count_of(const char *const *urls)
{
	size_t count = 0;

	while (urls[count])
		count++;
	return count;
}

static void assert_among(Etcdserverpb__Member **members, size_t count, uint64_t id,
			 const char *const *urls)
{
	for (size_t i = 0; i < count; i++) {
		if (members[i]->id != id)
			continue;
		assert_int_equal(members[i]->n_peerurls, count_of(urls));
		for (size_t k = 0; urls[k]; k++)
			assert_string_equal(members[i]->peerurls[k], urls[k]);
		return;
	}
	fail_msg("no such member");
}

static void assert_listed(struct rpc_rig *rig, uint64_t id, const char *const *urls)
{
	Etcdserverpb__MemberListRequest request = ETCDSERVERPB__MEMBER_LIST_REQUEST__INIT;
	Etcdserverpb__MemberListResponse *list;

	RPC_ANSWER(rig, CLUSTER_PATH("MemberList"), &request,
		   etcdserverpb__member_list_response__unpack, list);
	assert_among(list->members, list->n_members, id, urls);
	etcdserverpb__member_list_response__free_unpacked(list, NULL);
}

static void update(struct rpc_rig *rig, uint64_t id, const char *const *urls, enum err wanted)
{
	Etcdserverpb__MemberUpdateRequest request = ETCDSERVERPB__MEMBER_UPDATE_REQUEST__INIT;
	Etcdserverpb__MemberUpdateResponse *response;

	request.id = id;
	request.peerurls = (char **)(uintptr_t)urls;
	request.n_peerurls = count_of(urls);
	if (wanted) {
		assert_answer(rpc_rig_call(rig, CLUSTER_PATH("MemberUpdate"), &request.base),
			      wanted);
		return;
	}
	RPC_ANSWER(rig, CLUSTER_PATH("MemberUpdate"), &request,
		   etcdserverpb__member_update_response__unpack, response);
	assert_int_equal(response->header->revision, 0);
	assert_int_equal(response->n_members, other.id ? 2 : 1);
	assert_among(response->members, response->n_members, id, urls);
	etcdserverpb__member_update_response__free_unpacked(response, NULL);
	assert_listed(rig, id, urls);
}

static void add(struct rpc_rig *rig, const char *url, enum err wanted)
{
	Etcdserverpb__MemberAddRequest request = ETCDSERVERPB__MEMBER_ADD_REQUEST__INIT;
	char *urls[] = {(char *)(uintptr_t)url};

	request.peerurls = urls;
	request.n_peerurls = 1;
	assert_answer(rpc_rig_call(rig, CLUSTER_PATH("MemberAdd"), &request.base), wanted);
}

static void test_peer_urls_are_listed_as_they_were_given(void **state)
{
	struct rpc_rig *rig = *state;
	uint64_t self = rig->rpc.identity.member_id;

	update(rig, self, URLS("http://z:1", "a,b\n", "", "http://z:1"), ERR_OK);
	add(rig, "http://z:1", ERR_PEER_URL_EXISTS);
	add(rig, DEFAULT_URL, ERR_PAIR_INSTEAD);
	update(rig, self, URLS("http://z:1"), ERR_OK);
	update(rig, self, NO_URLS, ERR_OK);
	assert_int_equal(store_head(rig->store.store), 1);
}

static void test_an_update_gives_way_to_another_flag(void **state)
{
	struct rpc_rig *rig = *state;
	uint64_t self = rig->rpc.identity.member_id;

	update(rig, self, URLS("http://z:1"), ERR_OK);
	rig->rpc.config.peer_urls = URLS(DEFAULT_URL);
	assert_listed(rig, self, URLS("http://z:1"));
	rig->rpc.config.peer_urls = URLS(DEFAULT_URL, "http://y:1");
	assert_listed(rig, self, URLS(DEFAULT_URL, "http://y:1"));
	rig->rpc.config.peer_urls = URLS("http://y:1");
	assert_listed(rig, self, URLS("http://y:1"));
	update(rig, self, URLS("http://x:1"), ERR_OK);
}

static void test_peer_urls_are_bounded(void **state)
{
	static char text[PEER_URLS_BYTES_MAX + 1];
	struct rpc_rig *rig = *state;
	uint64_t self = rig->rpc.identity.member_id;
	const char *urls[PEER_URLS_MAX + 2] = {0};

	for (size_t i = 0; i < PEER_URLS_MAX; i++)
		urls[i] = "a";
	update(rig, self, urls, ERR_OK);
	urls[PEER_URLS_MAX] = "a";
	update(rig, self, urls, ERR_REQUEST_TOO_LARGE);
	memset(text, 'a', PEER_URLS_BYTES_MAX);
	update(rig, self, URLS(text), ERR_OK);
	update(rig, self, URLS(text, "a"), ERR_REQUEST_TOO_LARGE);
}

static void test_each_box_of_a_pair_has_its_own_peer_urls(void **state)
{
	struct rpc_rig *rig = *state;
	uint64_t self = rig->rpc.identity.member_id;

	other.id = 77;
	update(rig, self, URLS("http://z:1", "http://b:1"), ERR_PEER_URL_EXISTS);
	assert_listed(rig, self, URLS(DEFAULT_URL));
	update(rig, 77, URLS("http://c:1"), ERR_OK);
	update(rig, self, URLS("http://c:1"), ERR_PEER_URL_EXISTS);
	update(rig, self, URLS("http://b:1"), ERR_OK);
	other.id = 0; /* it is away */
	update(rig, 77, URLS("http://d:1"), ERR_MEMBER_NOT_FOUND);
	update(rig, self, URLS("http://z:1"), ERR_OK);
	other.id = 77;
	update(rig, 77, URLS("http://z:1"), ERR_PEER_URL_EXISTS);
	assert_listed(rig, 77, URLS("http://c:1"));
	update(rig, 77, URLS("http://d:1"), ERR_OK);
	other.id = 78; /* it was replaced */
	assert_listed(rig, 78, URLS("http://b:1"));
	update(rig, 78, URLS("http://d:1"), ERR_OK);
	assert_listed(rig, self, URLS("http://z:1"));
}

/* --- Downgrade --- */

enum { VALIDATE, ENABLE, CANCEL };

static Etcdserverpb__DowngradeRequest request_of(int action, const char *version)
{
	Etcdserverpb__DowngradeRequest request = ETCDSERVERPB__DOWNGRADE_REQUEST__INIT;

	request.action = action;
	request.version = (char *)(uintptr_t)version;
	return request;
}

static void downgrade(struct rpc_rig *rig, int action, const char *version, const char *answer)
{
	Etcdserverpb__DowngradeRequest request = request_of(action, version);
	Etcdserverpb__DowngradeResponse *response;

	RPC_ANSWER(rig, MAINTENANCE_PATH("Downgrade"), &request,
		   etcdserverpb__downgrade_response__unpack, response);
	assert_string_equal(response->version, answer);
	assert_int_equal(response->header->revision, store_head(rig->store.store));
	etcdserverpb__downgrade_response__free_unpacked(response, NULL);
}

static void refused(struct rpc_rig *rig, int action, const char *version, enum err wanted)
{
	Etcdserverpb__DowngradeRequest request = request_of(action, version);

	assert_answer(rpc_rig_call(rig, MAINTENANCE_PATH("Downgrade"), &request.base), wanted);
}

static void assert_status(struct rpc_rig *rig, const char *storage, const char *target)
{
	Etcdserverpb__StatusRequest request = ETCDSERVERPB__STATUS_REQUEST__INIT;
	Etcdserverpb__StatusResponse *status;

	RPC_ANSWER(rig, MAINTENANCE_PATH("Status"), &request, etcdserverpb__status_response__unpack,
		   status);
	assert_string_equal(status->version, "3.7.3");
	assert_string_equal(status->storageversion, storage);
	assert_int_equal(status->downgradeinfo->enabled, *target != 0);
	assert_string_equal(status->downgradeinfo->targetversion, target);
	etcdserverpb__status_response__free_unpacked(status, NULL);
}

static void test_a_downgrade_lasts_until_it_is_cancelled(void **state)
{
	struct rpc_rig *rig = *state;

	rig_put(&rig->store, "k", "v");
	downgrade(rig, VALIDATE, "3.6", "3.7");
	assert_status(rig, "3.7.0", "");
	downgrade(rig, ENABLE, "3.6.9", "3.7");
	assert_status(rig, "3.6.0", "3.6.0");
	refused(rig, ENABLE, "3.6", ERR_DOWNGRADE_TARGET);
	refused(rig, ENABLE, "3.5", ERR_DOWNGRADE_ENABLED);
	refused(rig, VALIDATE, "3.5", ERR_DOWNGRADE_ENABLED);
	downgrade(rig, CANCEL, "anything", "3.6");
	assert_status(rig, "3.7.0", "");
	downgrade(rig, CANCEL, "", "3.7");
	assert_int_equal(store_head(rig->store.store), 2);
}

static void test_downgrade_and_update_leave_each_other_alone(void **state)
{
	struct rpc_rig *rig = *state;
	uint64_t self = rig->rpc.identity.member_id;

	downgrade(rig, ENABLE, "3.6", "3.7");
	update(rig, self, URLS("http://z:1"), ERR_OK);
	downgrade(rig, CANCEL, "", "3.6");
	assert_listed(rig, self, URLS("http://z:1"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_peer_urls_are_listed_as_they_were_given),
		TEST(test_an_update_gives_way_to_another_flag),
		TEST(test_peer_urls_are_bounded),
		TEST(test_each_box_of_a_pair_has_its_own_peer_urls),
		TEST(test_a_downgrade_lasts_until_it_is_cancelled),
		TEST(test_downgrade_and_update_leave_each_other_alone),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
