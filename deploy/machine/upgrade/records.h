/* SPDX-License-Identifier: Apache-2.0 */
/* records.h - what the upgrade agent stores on its machine, and what it tells its peer.
 *
 * Other releases read both formats, so fields can only be added.  A missing field is zero, and an
 * unknown one is ignored.  Pure; the caller releases the JSON that it receives. */
#ifndef DEPLOY_MACHINE_UPGRADE_RECORDS_H
#define DEPLOY_MACHINE_UPGRADE_RECORDS_H

#include "deploy/machine/upgrade/versions.h"

#include <jansson.h>

#define UPGRADE_WORD_BYTES 256
#define UPGRADE_TEXT_BYTES 5000 /* a cause, and 20 lines of the journal */

/* Copies a string into an array. */
#define UPGRADE_SET(array, text) upgrade_copy(array, sizeof(array), text)

/* From UPGRADE_CLAIM on, the supervisor runs the steps. */
enum upgrade_step {
	UPGRADE_IDLE,
	UPGRADE_DOWNLOAD,
	UPGRADE_CLAIM,
	UPGRADE_SNAPSHOT,
	UPGRADE_ARM,
	UPGRADE_INSTALL,
	UPGRADE_VERIFY,
	UPGRADE_REVERT,
	UPGRADE_REPORT,
};

struct upgrade_state {
	enum upgrade_step step;
	int64_t restarts;		  /* of the supervisor in this step */
	char request[UPGRADE_WORD_BYTES]; /* all other fields belong to this request */
	char from[PACKAGE_VERSION_BYTES], to[PACKAGE_VERSION_BYTES];
	char reached[PACKAGE_VERSION_BYTES]; /* the last version that passed its checks */
	int64_t settle_s, deadline_s;

	/* These describe the machine before the installation. */
	bool had_hub, had_node;
	char problems[UPGRADE_TEXT_BYTES];

	bool has_replicated;  /* the new version has been in sync with the peer */
	int64_t failed_check; /* the enum upgrade_check that has caused the revert */
	bool is_excused;      /* that failure says nothing about the release */
	int64_t reverts;
	bool has_failed; /* the request is not tried again */

	int64_t delays; /* attempts in a row that ended before the installation */
	char retry_boot[UPGRADE_WORD_BYTES];
	int64_t retry_s; /* on the monotonic clock of that boot */
	char reason[UPGRADE_WORD_BYTES], message[UPGRADE_TEXT_BYTES]; /* of the last setback */
};

struct upgrade_report {
	char request[UPGRADE_WORD_BYTES];
	char name[UPGRADE_WORD_BYTES];
	char member_id[UPGRADE_WORD_BYTES];
	char version[PACKAGE_VERSION_BYTES];
	char step[UPGRADE_WORD_BYTES]; /* the name of a step, or "waiting", "done" or "failed" */
	char reason[UPGRADE_WORD_BYTES], message[UPGRADE_TEXT_BYTES];
	bool is_stalled;
	bool lacks_hub; /* tells a follower that still has to upgrade */
	bool retries;	/* after an inconclusive revert */
};

/* Truncates the text between two characters. */
void upgrade_copy(char *to, size_t to_bytes, const char *text);

const char *upgrade_step_name(enum upgrade_step step);
/* Returns UPGRADE_IDLE for any other text. */
enum upgrade_step upgrade_step_named(const char *name);

json_t *upgrade_state_encode(const struct upgrade_state *state);
void upgrade_state_decode(const json_t *json, struct upgrade_state *ret_state);
json_t *upgrade_report_encode(const struct upgrade_report *report);
void upgrade_report_decode(const json_t *json, struct upgrade_report *ret_report);

#endif
