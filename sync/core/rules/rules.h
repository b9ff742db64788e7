/* SPDX-License-Identifier: Apache-2.0 */
/* rules.h - what travels between sites, and whose value is shown where two of them wrote: as data.
 *
 * A table of rows, each for the keys that begin with its pattern: which way they travel, what a
 * delete means against an update, and who wins each column.  Two tables are built in, `twin` and
 * `shared`; a file in YAML starts from one of them and changes or adds rows
 * (docs/reference/sync-rules.md).  Rules never touch a state: another table shows the same states
 * otherwise, and going back shows them as before.
 *
 * The row of a key is the one with most components; of as many, the one that is plain for longer.
 * A component of a pattern may hold `*`, which stands for any run of bytes.
 *
 * What is shown must be the same at every site that knows the same.  So all that follows here is a
 * function of the key's own state, the table and the view; the view holds what sites tell each
 * other (who is a cloud, where namespaces and nodes are at home) and nothing about the site that
 * asks.  No other key's state is looked at: two sites may have it in different versions.
 *
 * Ownership: a table is one allocation of its own, immutable once made, freed by rules_free(); what
 * it gives out lives as long.  A subject points to the view and into the key.
 * Threads: any.  Errors: NOMEM (a fault); a file that is wrong gives MALFORMED and says in
 * `problem` where, what, and what mends it.
 * Limits: RULES_*_MAX in sync/core/limits.h. */
#ifndef SYNC_CORE_RULES_RULES_H
#define SYNC_CORE_RULES_RULES_H

#include "shim/base/problem.h"
#include "sync/core/group.h"
#include "sync/core/merge/visible.h"

enum rules_flow { FLOW_NEVER, FLOW_UP, FLOW_DOWN, FLOW_BOTH }; /* up: from a site to the cloud */

enum rules_existence { EXISTENCE_DELETE_WINS, EXISTENCE_UPDATE_WINS };

/* The setting `home`.  HOME_NODE with FLOW_UP marks a heartbeat; nothing else has an effect. */
enum rules_home {
	HOME_NAMESPACE,
	HOME_NODE,
	HOME_POD,
};

/* Who wins a column.  What a winner leaves equal, the stamp decides. */
enum rules_winner {
	WINNER_LWW,	/* the last write, by stamp */
	WINNER_CLOUD,	/* the cloud, then the home */
	WINNER_HOME,	/* the home; any site before the cloud where it is not known */
	WINNER_OWNER,	/* the home of the namespace where one is named, else as CLOUD */
	WINNER_CREATOR, /* the home of the namespace where one is named, else who created it */
	WINNER_SITE,	/* any site before the cloud */
};

struct rule_column {
	struct bytes field; /* "spec", "metadata"; empty in the last row, which is for all others */
	struct bytes sub;   /* "labels", "replicas"; empty: all of the field */
	struct bytes entry; /* a label's name; empty: all of them */
	enum rules_winner winner;
};

#define RULE_COMPONENTS_MAX 8

struct rule {
	struct bytes pattern; /* below the registry: "configmaps/" */
	enum rules_flow flow;
	const uint8_t *flow_origin; /* `pattern.data` of the rule that set the flow */
	enum rules_existence existence;
	enum group group;
	enum rules_home home;
	enum rules_winner identity; /* whose object, when one name has several uids */
	bool guarded;		    /* deletes take much along: count them against the breaker */
	bool is_guard_stated;	    /* The rule file sets `guarded`. */
	bool atomic;		    /* columns are never mixed: all from one write */
	/* These two change only what a server writes, so they are not part of the hash.  The rule
	 * file turns them off by stating `existence` or `atomic`. */
	bool may_delete_win;		   /* Writes are delete-wins if the peer's are too. */
	bool writes_fields;		   /* See struct policy. */
	unsigned coalesce_s;		   /* travels no more often than this; 0: at once */
	const struct rule_column *columns; /* nearer ones first; the last is for all others */
	size_t column_count;
	const struct bytes *except_types; /* values of `type` that never travel (Secrets) */
	size_t except_type_count;
	struct bytes why;
	unsigned line; /* in the file; 0: built in */
	struct bytes components[RULE_COMPONENTS_MAX];
	size_t component_count;
};

struct rules;

#define RULES_PROBLEM_BYTES PROBLEM_BYTES

enum err rules_builtin(struct rules **ret_rules);
/* A file's contents. */
enum err rules_parse(struct bytes yaml, struct rules **ret_rules,
		     char problem[RULES_PROBLEM_BYTES]);
void rules_free(struct rules *rules);

/* Never NULL: keys that are no objects below the registry have a row that never travels. */
const struct rule *rules_find(const struct rules *rules, struct bytes key);

/* Whether the key never leaves its side, by its row (that rules_find() gave) or by what the file
 * says of its namespace. */
bool rules_keeps(const struct rules *rules, struct bytes key, const struct rule *rule);

/* Tables that decide alike hash alike, whatever their files look like: order, comments and reasons
 * do not count, and rows that say what the row behind them says neither. */
enum err rules_hash(const struct rules *rules, uint8_t ret_hash[RULES_HASH_BYTES]);

/* The row of a key for people: where it came from, what it does, who wins what, and why. */
bool rules_explain(const struct rules *rules, struct bytes key, struct buffer *buffer);

/* Rows in the order in which they are looked at, NULL at the end. */
const struct rule *rules_row(const struct rules *rules, size_t number);
/* "/registry/" */
struct bytes rules_registry(const struct rules *rules);

/* The size of an apiserver's prefix in an object's key, of "/k0s/" in /k0s/pods/shop/web; 0: it
 * does not look like one. */
size_t rules_find_registry(struct bytes key);

/* The words of a file, by number. */
extern const char *const rules_flow_words[];
extern const char *const rules_existence_words[];
extern const char *const rules_group_words[];
extern const char *const rules_home_words[];
extern const char *const rules_winner_words[];

/* "spec.replicas", "data[app.conf]", "*". */
bool rules_put_column(const struct rule_column *column, struct buffer *buffer);

/* --- the view: what sites tell each other ----------------------------------------------------- */

struct rules_site {
	struct site site;
	bool cloud;
};

struct rules_view {
	const struct rules *rules;
	const struct rules_site *sites; /* ascending by site; one that is not there is no cloud */
	size_t site_count;
	struct bytes twin; /* its one site's name, where this is one: all that is no cloud is it */
};

/* --- a part of the keys ----------------------------------------------------------------------- */

/* Whether the key is of one of the namespaces, or of none.  Namespaces: "shop,team-*", the same for
 * the Namespace objects; empty: all. */
bool rules_covers(const struct rules *rules, struct bytes namespaces, struct bytes key);
/* Whether such a list has a pattern that matches the namespace. */
bool rules_lists_namespace(struct bytes namespaces, struct bytes namespace);
/* Whether that is such a list; COVER_BYTES_MAX at most. */
bool rules_is_cover(struct bytes namespaces);

/* --- one key ---------------------------------------------------------------------------------- */

struct rules_key { /* what a key says; all empty where it is no object below the registry */
	struct bytes resource;	/* "pods", "services/specs", "example.com/widgets" */
	struct bytes namespace; /* a Namespace's is its own name; empty: none */
	struct bytes name;
};

struct rules_namespace; /* what the file says of a namespace */

struct rules_subject {
	const struct rules_view *view;
	const struct rule *rule;
	const struct rules_namespace *said; /* NULL: nothing */
	struct rules_key key;
};

/* by: the rule that rules_find() gave. */
void rules_subject_by(const struct rules_view *view, struct bytes key, const struct rule *rule,
		      struct rules_subject *ret_subject);
void rules_subject_of(const struct rules_view *view, struct bytes key,
		      struct rules_subject *ret_subject);

/* Of a state that is not known (NULL), what the row and the namespace say. */
enum rules_flow rules_flow(const struct rules_subject *subject, const struct state *state);

/* Who wins, for sync/core/merge.  The policy points to the subject. */
void rules_policy(const struct rules_subject *subject, struct policy *ret_policy);

/* --- why, in words ---------------------------------------------------------------------------- */

/* Whose say a column is: `winner creator (row "*", built in, profile twin): ...`. */
bool rules_say_winner(const struct rules_subject *subject, const struct facts *facts,
		      const struct column_id *id, struct buffer *buffer);
/* What a site is in that: "the cloud", "the home", "the side that created it", "a site". */
const char *rules_say_site(const struct rules_subject *subject, const struct facts *facts,
			   const struct column_id *id, const struct site *site);
/* Whether the annotation below could change who wins the column. */
bool rules_may_own(const struct rules_subject *subject, const struct column_id *id);

/* cloud, site, lww, or a site's name: who owns this one object's columns of intent (CLOUD, OWNER,
 * CREATOR, LWW; what a home or a site observes stays with it). */
#define RULES_OWNER_ANNOTATION "sync.kedge.dev/owner"

#endif
