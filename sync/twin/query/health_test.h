/* SPDX-License-Identifier: Apache-2.0 */
/* health_test.h - one test of a health rule, which examines a condition or a field of an object.
 *
 * docs/reference/placement.md describes the form.  Pure; any thread. */
#ifndef SYNC_TWIN_QUERY_HEALTH_TEST_H
#define SYNC_TWIN_QUERY_HEALTH_TEST_H

#include "sync/twin/query/object_health.h"

struct health_finding {
	size_t matches;
	size_t mismatches;
	size_t stale; /* conditions of an earlier generation; they are in neither count above */
	bool has_stale_match;
	bool is_dated;	    /* A condition names the present generation. */
	bool is_skipped;    /* The test is optional, and has nothing to examine. */
	bool is_over_limit; /* or out of memory */
	/* These describe a value of each sort, such as "Complete is False (JobFailed)". */
	struct object_health match, mismatch;
};

/* Returns why the test is invalid, or NULL. */
const char *health_test_check(const json_t *test);
struct health_finding health_test_run(const json_t *test, const json_t *object);

#endif
