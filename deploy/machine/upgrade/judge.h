/* SPDX-License-Identifier: Apache-2.0 */
/* judge.h - decides whether a machine may upgrade, whether it is healthy, and what it reports.
 *
 * All functions are pure. */
#ifndef DEPLOY_MACHINE_UPGRADE_JUDGE_H
#define DEPLOY_MACHINE_UPGRADE_JUDGE_H

#include "deploy/machine/upgrade/records.h"

#define REASON_UPGRADING "Upgrading"
#define REASON_NOT_HEALTHY "NotHealthy"
#define REASON_CHANGED "ChangedLocally"
#define REASON_REVERT_FAILED "RevertFailed"
#define REASON_WAITS_FOR_PEER "WaitingForPeer"

/* A failure can cause those after it, so the first one is reported. */
enum upgrade_check {
	UPGRADE_CHECK_SERVER,
	UPGRADE_CHECK_PEER,
	UPGRADE_CHECK_WRITE,
	UPGRADE_CHECK_LEAD,
	UPGRADE_CHECK_HUB,
	UPGRADE_CHECK_NODE,
	UPGRADE_CHECK_PROBLEMS,
	UPGRADE_CHECK_AGENT, /* runs only before the commit */
	UPGRADE_CHECKS_PASS,
};

enum upgrade_turn { TURN_UNKNOWN, TURN_FREE, TURN_MINE, TURN_OF_PEER, TURN_OF_K3S };

struct installed_package {
	bool is_known;			     /* dpkg has answered */
	char version[PACKAGE_VERSION_BYTES]; /* "": kedge is not installed */
	bool is_configured, is_held;
	bool is_locked; /* another program uses dpkg */
};

struct running_server {
	char version[PACKAGE_VERSION_BYTES]; /* "": the server does not respond */
	bool is_pair, is_second;
	bool leads, is_peer_in_sync; /* both are true for a single server */
	bool is_alone;		     /* it leads, and its peer is disconnected */
	bool lacks_witness;
	bool has_hub, is_hub_in_sync;
	char problems[UPGRADE_TEXT_BYTES]; /* names, each with a space after it */
};

struct upgrade_facts {
	char boot[UPGRADE_WORD_BYTES];
	int64_t now_s; /* monotonic */
	char node[UPGRADE_WORD_BYTES];
	char member_id[UPGRADE_WORD_BYTES], peer_id[UPGRADE_WORD_BYTES]; /* in a pair, or "" */
	bool has_consent;
	bool is_disk_full; /* so full that no version of the server could start */
	struct installed_package package;
	struct running_server server;
	char invocation[UPGRADE_WORD_BYTES]; /* changes when the server restarts */

	bool has_api;			    /* the next three fields are known */
	char request[UPGRADE_WORD_BYTES];   /* identifies the object and its spec; "": none */
	char target[PACKAGE_VERSION_BYTES]; /* not validated */
	const char *closed_window;	    /* a sentence, or NULL */
	bool can_write;			    /* only the supervisor tries it */
	bool is_node_ready, is_peer_node_ready;

	enum upgrade_turn turn;
	struct upgrade_report peer;
};

enum upgrade_verdict_kind {
	UPGRADE_PROCEEDS,
	UPGRADE_PAUSES, /* the cause may pass in a moment, so a claim is kept */
	UPGRADE_WAITS,
	UPGRADE_STALLS,
	UPGRADE_HAS_FAILED,
	UPGRADE_IS_DONE,
};

struct upgrade_verdict {
	enum upgrade_verdict_kind kind;
	const char *reason, *message; /* constant, or part of the state */
};

/* Reads the output of `kedge status`, which may be NULL or come from a newer release. */
void upgrade_read_server(const json_t *status, struct running_server *ret_server);
/* Drops the report of a former peer.  Its claim passes to this member, which then ends it. */
void upgrade_forget_replaced_peer(struct upgrade_facts *facts);
/* Returns the first check that fails.  The server must run `version`. */
enum upgrade_check upgrade_check(const struct upgrade_state *state,
				 const struct upgrade_facts *facts, const char *version);
const char *upgrade_check_failure(enum upgrade_check check);
/* Whether the machine may begin or continue the steps before the installation. */
struct upgrade_verdict upgrade_judge(const struct upgrade_state *state,
				     const struct upgrade_facts *facts);
void upgrade_describe(const struct upgrade_state *state, const struct upgrade_facts *facts,
		      struct upgrade_report *ret_report);

#endif
