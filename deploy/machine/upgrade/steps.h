/* SPDX-License-Identifier: Apache-2.0 */
/* steps.h - the state machine of an upgrade; see docs/internals/upgrades.md.
 *
 * It reads only its facts and acts only through `perform`, so tests run it on simulated machines.
 * Each step is saved before it begins, and can be repeated after a crash.
 * Ownership: zero the agent, and set its first five fields.  Threads: one. */
#ifndef DEPLOY_MACHINE_UPGRADE_STEPS_H
#define DEPLOY_MACHINE_UPGRADE_STEPS_H

#include "deploy/machine/upgrade/judge.h"

enum upgrade_action {
	UPGRADE_DO_SAVE,     /* stores the state durably */
	UPGRADE_DO_PUBLISH,  /* sends the result of upgrade_describe() to the peer and the hub */
	UPGRADE_DO_DOWNLOAD, /* fetches both packages, and sets state.to */
	UPGRADE_DO_ADD_SUPERVISOR,
	UPGRADE_DO_CLAIM,
	UPGRADE_DO_END_CLAIM,
	UPGRADE_DO_SWITCHOVER,
	UPGRADE_DO_SNAPSHOT,
	UPGRADE_DO_INSTALL_NEW,
	UPGRADE_DO_INSTALL_OLD,
	UPGRADE_DO_START_UNITS,
	UPGRADE_DO_RESTART_SERVER,
	UPGRADE_DO_READ_JOURNAL, /* into `output` */
	UPGRADE_DO_TEST_AGENT,	 /* of the new package */
	UPGRADE_DO_FLUSH,	 /* makes the installed files durable */
};

/* What a process remembers about the current step. */
struct upgrade_progress {
	bool has_begun;
	int64_t since_s;     /* the deadline counts from this time */
	int64_t extension_s; /* of the deadline, while the peer is disconnected */
	int64_t failed_s;    /* when a check last failed */
	int64_t served_s;    /* when a write last succeeded, or 0 */
	int64_t next_switchover_s, next_install_s;
	int installs, crashes;
	bool has_served; /* the current process of the server has been in sync with its peer */
	bool has_baseline, has_started_units, has_restarted, is_reverted;
	char invocation[UPGRADE_WORD_BYTES];
};

struct upgrade_agent {
	/* After a failure, `output` has the cause.  A long action advances facts.now_s. */
	bool (*perform)(struct upgrade_agent *agent, enum upgrade_action action);
	void *context;
	int64_t settle_s, deadline_s; /* for an attempt that begins */
	struct upgrade_state state;

	struct upgrade_facts facts;
	char output[UPGRADE_TEXT_BYTES];
	struct upgrade_progress progress;
	bool has_taken_lead, is_armed;
};

/* An idle agent forgets what it knows about an earlier request.  Nothing is saved. */
void upgrade_adopt_request(struct upgrade_agent *agent);
/* The supervisor calls this once, when it starts. */
void upgrade_resume(struct upgrade_agent *agent);
/* Acts on fresh facts.  Returns true if the next call should follow without a pause. */
bool upgrade_advance(struct upgrade_agent *agent);

#endif
