/* SPDX-License-Identifier: Apache-2.0 */
/* pair_member.h - this server as a member of a two-member etcd cluster: what it reports about
 * itself to the other member, what it knows about that member, and which of them leads.
 *
 * Ownership: pair_member_new(), pair_member_open() before the loops run, pair_member_free().
 * Threads: the clients' loop, except where a function says otherwise. */
#ifndef SHIM_PAIR_FORWARD_PAIR_MEMBER_H
#define SHIM_PAIR_FORWARD_PAIR_MEMBER_H

#include "api/proto/forward.pb-c.h"
#include "shim/metrics/metrics_page.h"
#include "shim/pair/forward/pair_settings.h"
#include "shim/pair/forward/pair_term.h"
#include "shim/pair/state.h"
#include "shim/rpc/leadership.h"

struct pair_member {
	struct pair_term term;
	struct pair_settings settings;
	char url_texts[TRANSPORT_ADDRESSES_MAX][sizeof("https://") + PAIR_ADDRESS_BYTES];
	const char *urls[TRANSPORT_ADDRESSES_MAX + 1];

	bool has_other;
	struct lead_member other;
	struct arena other_memory;

	atomic_int lead; /* enum lead */
	_Atomic uint64_t leader_changes;
	int in_sync_fd; /* shim/pair/replication/in_sync.h */
};

enum err pair_member_new(struct pair_member **ret_member);
/* The arguments are those of pair_term_open(). data_dir must outlive the member. */
void pair_member_open(struct pair_member *member, const char *data_dir, uint64_t pair,
		      uint64_t starts);
void pair_member_free(struct pair_member *member);

void pair_member_set_lead(struct pair_member *member, enum lead lead);	    /* the pair's thread */
struct leader_metrics pair_member_leader(const struct pair_member *member); /* any thread */

const char *const *pair_member_urls(const struct pair_member *member);
/* NULL: the other member has not connected since the start.  Valid until pair_member_receive(). */
const struct lead_member *pair_member_other(const struct pair_member *member);

/* `member` points into the rest of the struct, and into the lead_member that it describes. */
struct member_message {
	Kedge__Forward__Member member;
	Kedge__Forward__Setting settings[PAIR_SETTINGS_MAX];
	Kedge__Forward__Setting *pointers[PAIR_SETTINGS_MAX];
	struct pair_setting values[PAIR_SETTINGS_MAX];
};

/* Changes whenever the description must be sent again. */
uint64_t pair_member_version(struct pair_member *member);
void pair_member_describe(struct pair_member *member, const struct lead_member *own,
			  struct member_message *ret_message);
void pair_member_receive(struct pair_member *member, const Kedge__Forward__Member *other);

#endif
