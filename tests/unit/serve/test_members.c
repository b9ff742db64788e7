/* SPDX-License-Identifier: Apache-2.0 */
/* test_members.c - which of etcd's starts would make several stores out of one. */
#include "shim/app/serve/members.h"

#include "tests/unit/config/config_rig.h"

static char *no_environment[] = {NULL};

/* As a process that starts: nothing is left of the start before. */
static void start(struct fixture *f, char **args, char **environment)
{
	config_fini(&f->config);
	assert_true(config_init(&f->config));
	assert_true(load(f, args, environment));
}

static void allowed(struct fixture *f, char **args, char **environment)
{
	char why[512] = "";

	start(f, args, environment);
	if (members_refuse(&f->config, why, sizeof(why)))
		fail_msg("refused: %s", why);
}

static void refused(struct fixture *f, char **args, char **environment, const char *part)
{
	char why[512] = "";

	start(f, args, environment);
	assert_true(members_refuse(&f->config, why, sizeof(why)));
	if (!strstr(why, part))
		fail_msg("\"%s\" does not say \"%s\"", why, part);
	assert_true(strlen(why) < sizeof(why) - 1);
}

#define ARGS(...) ((char **)(const char *[]){__VA_ARGS__, NULL})
#define A "a=http://10.0.0.1:2380"
#define B "b=http://10.0.0.2:2380"

static void test_one_member_may_begin(void **state)
{
	struct fixture *f = *state;

	allowed(f, ARGS("--name=a"), no_environment);
	allowed(f, ARGS("--initial-cluster=" A, "--initial-cluster-state=new"), no_environment);
	/* A member with two URLs is one. */
	allowed(f, ARGS("--initial-cluster=" A ",a=http://10.1.0.1:2380"), no_environment);
	allowed(f, ARGS("--initial-cluster= " A " , a=http://10.1.0.1:2380,"), no_environment);
}

static void test_one_of_several_does_not(void **state)
{
	struct fixture *f = *state;

	refused(f, ARGS("--initial-cluster=" A "," B), no_environment,
		"initial-cluster (--initial-cluster) names 2 members (a, b)");
	refused(f, ARGS("--initial-cluster", " " A ",\n " B ", " A), no_environment,
		"names 2 members (a, b)");
	refused(f, ARGS("--name=a"), ARGS("ETCD_INITIAL_CLUSTER=" A "," B),
		"initial-cluster (ETCD_INITIAL_CLUSTER) names 2 members");
	write_file(f, "initial-cluster: " A "," B "\n");
	refused(f, ARGS("--config-file", f->path), no_environment, ", line 1) names 2 members");
}

static void test_one_that_looks_for_others_does_not(void **state)
{
	struct fixture *f = *state;

	refused(f, ARGS("--discovery=http://10.0.0.1/token"), no_environment,
		"discovery (--discovery) enables discovery");
	refused(f, ARGS("--discovery-endpoints=10.0.0.1:2379", "--discovery-token=t"),
		no_environment, "discovery-endpoints (--discovery-endpoints)");
	refused(f, ARGS("--discovery-srv=example.com"), no_environment, "discovery-srv");
}

static void test_a_store_that_exists_is_not_made(void **state)
{
	struct fixture *f = *state;

	refused(f,
		ARGS("--data-dir=/d", "--initial-cluster=" A, "--initial-cluster-state=existing"),
		no_environment, "but /d has no database");
	refused(f, ARGS("--name=a"), ARGS("ETCD_INITIAL_CLUSTER_STATE=Existing"),
		"(ETCD_INITIAL_CLUSTER_STATE)");
}

/* However long the names are, the message ends with what to do. */
static void test_long_names_leave_room_for_the_mend(void **state)
{
	struct fixture *f = *state;
	char cluster[8000] = "--initial-cluster=";
	size_t used = strlen(cluster);

	for (int i = 0; i < 40; i++)
		used += (size_t)snprintf(cluster + used, sizeof(cluster) - used,
					 "%0100d=http://10.0.0.1:%d,", i, i + 1);
	refused(f, ARGS(cluster), no_environment, "names 40 members");
	refused(f, ARGS(cluster), no_environment, "Start one replica without this option");
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		T(test_one_member_may_begin),
		T(test_one_of_several_does_not),
		T(test_one_that_looks_for_others_does_not),
		T(test_a_store_that_exists_is_not_made),
		T(test_long_names_leave_room_for_the_mend),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
