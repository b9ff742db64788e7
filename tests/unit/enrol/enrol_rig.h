/* SPDX-License-Identifier: Apache-2.0 */
/* enrol_rig.h - a hub's and a site's folder, a clock that is told, and calls without a network. */
#ifndef TESTS_UNIT_ENROL_ENROL_RIG_H
#define TESTS_UNIT_ENROL_ENROL_RIG_H

#include "sync/enrol/join.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define NOW_S INT64_C(1800000000) /* 2027-01-15 */
#define HOUR_S 3600
#define DAY 86400
#define RIG_PATH_BYTES 256

struct enrol_rig {
	char base[64];
	char hub_dir[RIG_PATH_BYTES];
	char site_dir[RIG_PATH_BYTES];
	struct enrol_hub *hub;
	int64_t now_s;
	/* What the network does. */
	int calls;
	bool is_cut;	     /* no call arrives */
	bool is_answer_lost; /* they arrive, and their answers do not */
	char problem[ENROL_PROBLEM_BYTES];
};

/* A call has no context, so there is one rig at a time. */
static struct enrol_rig *rig_now;

static inline void enrol_rig_folders(struct enrol_rig *rig)
{
	const char *base = getenv("TMPDIR");

	*rig = (struct enrol_rig){.now_s = NOW_S};
	snprintf(rig->base, sizeof(rig->base), "%.40s/kedge-enrol-XXXXXX", base ? base : "/tmp");
	assert_non_null(mkdtemp(rig->base));
	snprintf(rig->hub_dir, sizeof(rig->hub_dir), "%s/hub", rig->base);
	snprintf(rig->site_dir, sizeof(rig->site_dir), "%s/site", rig->base);
	assert_int_equal(mkdir(rig->hub_dir, 0700), 0);
	rig_now = rig;
}

static inline void enrol_rig_reopen(struct enrol_rig *rig)
{
	enrol_hub_close(rig->hub);
	rig->hub = NULL;
	if (enrol_hub_open(rig->hub_dir, rig->now_s, &rig->hub, rig->problem))
		fail_msg("%s", rig->problem);
}

static inline void enrol_rig_open(struct enrol_rig *rig)
{
	enrol_rig_folders(rig);
	enrol_rig_reopen(rig);
}

static inline void enrol_rig_close(struct enrol_rig *rig)
{
	enrol_hub_close(rig->hub);
	rig_remove_folder(rig->base);
}

static inline enum err enrol_rig_add(struct enrol_rig *rig, const char *name, struct token *token)
{
	static const char *const addresses[] = {"hub.example.com:2390", "[2001:db8::1]:2390"};
	struct enrol_invitation invitation = {.name = name,
					      .addresses = addresses,
					      .address_count = 2,
					      .valid_s = 24 * HOUR_S,
					      .now_s = rig->now_s};
	struct buffer text = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX);
	enum err e = enrol_hub_add(rig->hub, &invitation, &text, rig->problem);

	if (!e && token_parse(buffer_bytes(&text), token, rig->problem))
		fail_msg("%s", rig->problem);
	buffer_fini(&text);
	return e;
}

static inline enum err enrol_rig_call(const char *address, struct bytes ca_pem,
				      struct bytes request, struct buffer *answer,
				      char problem[ENROL_PROBLEM_BYTES])
{
	struct enrol_rig *rig = rig_now;
	enum err e;

	(void)address;
	assert_true(ca_pem.size > 100);
	rig->calls++;
	if (rig->is_cut) {
		snprintf(problem, ENROL_PROBLEM_BYTES, "connection refused");
		return ERR_STORAGE;
	}
	e = enrol_hub_answer(rig->hub, request, rig->now_s, answer, problem);
	if (!e && rig->is_answer_lost) {
		snprintf(problem, ENROL_PROBLEM_BYTES, "connection reset");
		return ERR_STORAGE;
	}
	return e;
}

static inline enum err enrol_rig_join(struct enrol_rig *rig, const struct token *token,
				      bool replace)
{
	struct join_options options = {.data_dir = rig->site_dir,
				       .replace = replace,
				       .now_s = rig->now_s,
				       .call = enrol_rig_call};

	return enrol_join(&options, token, rig->problem);
}

static inline struct enrol_self *enrol_rig_self(struct enrol_rig *rig)
{
	struct enrol_self *self = NULL;

	if (enrol_self_open(rig->site_dir, &self, rig->problem))
		fail_msg("%s", rig->problem);
	return self;
}

static inline enum err enrol_rig_renew(struct enrol_rig *rig, struct enrol_self *self)
{
	struct buffer request = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX),
		      answer = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX);
	enum err e = enrol_self_request(self, &request, rig->problem);

	if (!e)
		e = enrol_hub_answer(rig->hub, buffer_bytes(&request), rig->now_s, &answer,
				     rig->problem);
	if (!e)
		e = enrol_self_take(self, buffer_bytes(&answer), rig->problem);
	buffer_fini(&request);
	buffer_fini(&answer);
	return e;
}

/* The entry of a name; its state is whatever where there is none. */
static inline bool enrol_rig_find(struct enrol_rig *rig, const char *name,
				  struct enrol_site *ret_site)
{
	struct enrol_site *sites = NULL;
	size_t count = 0;
	bool found = false;

	assert_int_equal(enrol_hub_list(rig->hub, &sites, &count), ERR_OK);
	for (size_t i = 0; i < count && !found; i++) {
		found = !strcmp(sites[i].name, name);
		if (found)
			*ret_site = sites[i];
	}
	free(sites);
	return found;
}

static inline void assert_says(const struct enrol_rig *rig, const char *words)
{
	if (!strstr(rig->problem, words))
		fail_msg("no \"%s\" in: %s", words, rig->problem);
}

#endif
