/* SPDX-License-Identifier: Apache-2.0 */
/* gates.h - what this side lets in by itself, and what waits until a person lets it through.
 *
 * Gates stand in the rule file, below `gates:`, and are this side's alone: other sites may have
 * other ones, and the hash of the rules does not count them.  A hub may have some for single sites.
 * They decide what clients see here, never what is known: what a gate holds is merged and told on.
 * docs/reference/sync-rules.md is their manual.
 *
 * Ownership: of the rules that they came with.  Pure; any thread. */
#ifndef SYNC_CORE_RULES_GATES_H
#define SYNC_CORE_RULES_GATES_H

#include "sync/core/rules/rules.h"

/* What comes in that was written while the link was cut. */
enum gates_reconnect { RECONNECT_AUTO, RECONNECT_HOLD_IF, RECONNECT_HOLD };

enum gates_secrets { SECRETS_SYNC, SECRETS_HOLD, SECRETS_NEVER };

/* Keys of these kinds in these namespaces; an empty list is all of them, and also what is in no
 * namespace.  Each may have stars. */
struct gates_keys {
	const struct bytes *kinds;
	size_t kind_count;
	const struct bytes *namespaces;
	size_t namespace_count;
};

struct gates_list {
	const struct gates_keys *list;
	size_t count;
};

#define GATES_OFF (-1)

/* One of these is enough.  Numbers are GATES_OFF where nothing is said. */
struct gates_hold_if {
	int64_t away_ms;	      /* the link was cut for longer */
	int64_t changes;	      /* more objects changed meanwhile */
	int64_t deletes;	      /* more of them are deleted */
	bool restored;		      /* the other side was restored, or is a copy */
	struct gates_list changes_to; /* the object is one of these */
};

struct gates {
	struct bytes site; /* of a hub, for this site alone; empty: for all */
	enum gates_reconnect on_reconnect;
	struct gates_hold_if hold_if;
	enum gates_secrets secrets; /* NEVER is in the rules, too: nothing travels */
	/* What others may write here; without may_write everything but may_not_write. */
	bool limits_writes;
	struct gates_list may_write;
	struct gates_list may_not_write;
	struct bytes hub_manages; /* the list of hub_limit.h; empty: the hub has no such limit */
	/* API versions that the apiserver here is too old for: "resource.k8s.io/v1". */
	const struct bytes *cannot_read;
	size_t cannot_read_count;
	/* Deletes of one kind in one namespace that another side may bring in BREAKER_PERIOD_MS: at
	 * least, and in thousandths of what there is.  More are held. */
	int64_t breaker_deletes;
	int64_t breaker_permille;
	/* At a site: deletes of one cluster-scoped kind that its hub brings in the same period wait
	 * when they are at least so many (0: never), and more than this part of the kind. */
	int64_t cluster_deletes;
	int64_t cluster_permille;
	bool holds_last_node; /* the hub's deletion of the last Node waits */
	/* Which of the breaker's three kinds of limit the rule file sets. */
	bool states_deletes;
	bool states_cluster_deletes;
	bool states_last_node;
};

/* For the site, else for all; never NULL. */
const struct gates *rules_gates(const struct rules *rules, struct bytes site);
/* One after the other, as they stand in the file, those for all first; NULL at the end. */
const struct gates *rules_gates_at(const struct rules *rules, size_t number);

extern const char *const gates_reconnect_words[];
extern const char *const gates_secrets_words[];

bool gates_list_has(const struct gates_list *list, const struct rules_key *key);
/* Whether others may write the key here. */
bool gates_allow(const struct gates *gates, const struct rules_key *key);
/* Whether others may write every key of a resource, or every key in a namespace.  `keys` names one
 * of the two. */
bool gates_allow_all(const struct gates *gates, const struct rules_key *keys);
/* Whether nothing is said against it. */
bool gates_read(const struct gates *gates, struct bytes api_version);

#endif
