/* SPDX-License-Identifier: Apache-2.0 */
/* config_rig.h - a configuration to load, and what its findings should say. */
#ifndef TESTS_UNIT_CONFIG_CONFIG_RIG_H
#define TESTS_UNIT_CONFIG_CONFIG_RIG_H

#include "shim/app/config/config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

struct fixture {
	struct config config;
	struct findings findings;
	char path[64];
};

static inline int setup(void **state)
{
	struct fixture *f = calloc(1, sizeof *f);

	if (!f || !config_init(&f->config))
		return -1;
	*state = f;
	return 0;
}

static inline int teardown(void **state)
{
	struct fixture *f = *state;

	if (f->path[0])
		unlink(f->path);
	config_fini(&f->config);
	findings_fini(&f->findings);
	free(f);
	return 0;
}

static inline bool load(struct fixture *f, char **args, char **environment)
{
	int count = 0;

	while (args[count])
		count++;
	findings_fini(&f->findings);
	return config_load(&f->config, count, args, environment, &f->findings);
}

static inline void write_file(struct fixture *f, const char *text)
{
	int fd;

	snprintf(f->path, sizeof f->path, "%s", "/tmp/kedge-test-config-XXXXXX");
	fd = mkstemp(f->path);
	assert_true(fd >= 0);
	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	close(fd);
}

/* A finding that says `part`, among however many. */
static inline void expect_finding(const struct fixture *f, const char *part)
{
	char line[1024] = "nothing";

	for (size_t i = 0; i < f->findings.count; i++) {
		finding_line(&f->findings.list[i], line, sizeof line);
		if (strstr(line, part))
			return;
	}
	fail_msg("\"%s\" does not say \"%s\"", line, part);
}

static inline void expect_problem(struct fixture *f, char **args, const char *part)
{
	config_fini(&f->config);
	assert_true(config_init(&f->config));
	assert_false(load(f, args, (char *[]){NULL}));
	expect_finding(f, part);
}

#define WITH_FIXTURE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

#endif
