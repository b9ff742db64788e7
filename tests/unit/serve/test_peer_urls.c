/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/peer_urls.h"

#include "shim/store/files/datadir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static void expect(const char *folder, const char *said, const char *first, size_t count)
{
	struct url_list list;

	assert_true(peer_urls_init(&list, folder, said));
	assert_int_equal(list.count, count);
	if (count)
		assert_string_equal(list.urls[0], first);
	url_list_fini(&list);
}

/* As an etcd 3.7.3 tells them: in order, each once, and still after a start that says none. */
static void test_peer_urls_are_told_as_said_and_kept(void **state)
{
	char folder[] = "/tmp/kedge-test-peers-XXXXXX";
	char *path;

	(void)state;
	assert_non_null(mkdtemp(folder));
	expect(folder, "", NULL, 0);
	expect(folder, "http://b:2380,http://a:2380,http://b:2380", "http://a:2380", 2);
	expect(folder, "", "http://a:2380", 2);
	expect(folder, "https://c:2380", "https://c:2380", 1);
	expect(folder, "", "https://c:2380", 1);
	path = datadir_path(folder, PEER_URLS_NAME);
	assert_int_equal(unlink(path), 0);
	free(path);
	assert_int_equal(rmdir(folder), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_peer_urls_are_told_as_said_and_kept),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
