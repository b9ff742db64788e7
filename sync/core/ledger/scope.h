/* SPDX-License-Identifier: Apache-2.0 */
/* scope.h - the rules together with what a site has heard of the others: which keys travel, in
 * which group, and whose value is shown.
 *
 * Immutable once made; the engine makes a new one when a rule or a hub comes to be known, and hands
 * it to the writer in an op, which shows everything anew.
 * Ownership: scope_new .. scope_free; rules and what the apiserver reads are borrowed. */
#ifndef SYNC_CORE_LEDGER_SCOPE_H
#define SYNC_CORE_LEDGER_SCOPE_H

#include "sync/core/group.h"
#include "sync/core/ledger/config.h"
#include "sync/core/ledger/space.h"
#include "sync/core/rules/rules.h"

struct scope {
	struct readable readable;
	struct rules_view view;
	struct rules_site *sites; /* the hubs */
	size_t site_count;
	char namespaces[COVER_BYTES_MAX + 1]; /* that this site takes (cover.h); "": all */
	struct space space;		      /* names outside are none, whoever tells of them */
};

enum cover_phase {
	COVER_RESTS,
	COVER_CHANGES, /* the writer has a change; nothing is compared */
	COVER_SWEEPS,  /* rows are let go of; durable */
};

struct cover { /* what a site takes, and a change of that: cover.h */
	char now[COVER_BYTES_MAX + 1];
	char before[COVER_BYTES_MAX + 1]; /* all that the vector is good for, of a stale group */
	char wanted[COVER_BYTES_MAX + 1]; /* by the host */
	bool is_stale[GROUPS];		  /* not compared since it changed */
	bool is_readmitted[GROUPS];	  /* stale because the site was added again: readmit.h */
	enum cover_phase phase;
};

/* Where an engine of this configuration has its keys and records.  A hub keeps sites below prefixes
 * of its own; a site has one where its apiserver has. */
struct space space_of(const struct ledger_config *config);

enum err scope_new(const struct ledger_config *config, const struct site *clouds,
		   size_t cloud_count, struct scope **ret_scope);
enum err scope_copy(const struct scope *scope, struct scope **ret_copy);
void scope_free(struct scope *scope);

/* Whether this site takes the key: other rules might let it travel.  A peer may have them: what it
 * tells of is merged, and held, for the vector says that it is known; what is known and not there
 * counts as deleted. */
bool scope_covers(const struct scope *scope, struct bytes key);
/* Whether the key travels at all. */
bool scope_has(const struct scope *scope, struct bytes key, enum group *ret_group);
/* Whether a row of the key is told of: it travels, or it did when the row was written.  A row that
 * has meta is in this site's vector, and what is in the vector must be told. */
bool scope_tells(const struct scope *scope, struct bytes key, struct bytes meta,
		 enum group *ret_group);
/* Its resource, namespace and name. */
struct rules_key scope_key(const struct scope *scope, struct bytes key);
/* Whether a key of this state comes from the one kind of site to the other.  Among sites, and among
 * hubs, there is no up and down. */
bool scope_comes(const struct scope *scope, struct bytes key, const struct state *state,
		 bool from_hub, bool to_hub);

struct key_policy { /* policy.context points into it */
	struct rules_subject subject;
	struct policy policy;
};

void scope_policy(const struct scope *scope, struct bytes key, struct key_policy *ret_policy);

/* The rule by which a key travels; NULL: it does not.  With it, its policy costs less. */
const struct rule *scope_rule(const struct scope *scope, struct bytes key);
void scope_rule_policy(const struct scope *scope, struct bytes key, const struct rule *rule,
		       struct key_policy *ret_policy);

#endif
