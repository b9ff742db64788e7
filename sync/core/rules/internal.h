/* SPDX-License-Identifier: Apache-2.0 */
/* internal.h - how a table is made and looked through.  Internal to sync/core/rules. */
#ifndef SYNC_CORE_RULES_INTERNAL_H
#define SYNC_CORE_RULES_INTERNAL_H

#include "shim/base/plain.h"
#include "shim/base/slice.h"
#include "sync/core/limits.h"
#include "sync/core/rules/rules.h"
#include "sync/core/rules/site_secrets.h"

#define RULES_DOUBTS_MAX 33 /* one more than rules_warn() prints, so that it notices the excess */
#define RULES_DOUBT_BYTES 768

/* The arguments for "%.*s". */
#define TEXT_OF(bytes) (int)(bytes).size, (bytes).size ? (const char *)(bytes).data : ""

enum rules_owner { OWNER_NONE, OWNER_CLOUD, OWNER_SITE, OWNER_LWW, OWNER_NAMED };

struct rules_namespace {
	struct bytes pattern;
	bool has_flow;
	enum rules_flow flow;
	enum rules_owner owner;
	struct bytes owner_name; /* of NAMED: a site's */
	struct bytes home_name;	 /* a site's; empty: not said */
	unsigned line;
};

struct gates;

enum site_setting { SITE_SETTING_DEFAULT, SITE_SETTING_OFF, SITE_SETTING_ON };

struct rules {
	struct arena arena;
	bool is_from_file;
	bool is_for_shared;
	struct bytes registry;
	struct rule *rows; /* in the order in which they are looked at */
	size_t row_count;
	struct rules_namespace *namespaces; /* plain names ascending, then patterns, nearer first */
	size_t namespace_count;
	size_t namespace_plain;
	const char *doubts[RULES_DOUBTS_MAX];
	size_t doubt_count;
	/* The hash from before keep_local.c changed the table. */
	bool has_written_hash;
	uint8_t written_hash[RULES_HASH_BYTES];
	struct gates *gates; /* for all, then for single sites; none: gates_default */
	size_t gate_count;
	enum rules_role role;
	enum site_setting keeps_credentials;
	enum site_setting backs_up_bootstrap;
};

extern const struct gates gates_default;

/* A row in the making. */
struct row_draft {
	struct rule rule;
	struct rule_column columns[RULES_COLUMNS_MAX];
};

/* A row as it stands in the source of the built-in tables.  winners: "spec=cloud *=lww". */
struct built_in_row {
	const char *pattern;
	const char *winners;
	const char *why;
	const char *except_types; /* with blanks between them */
	enum rules_flow flow;
	enum rules_existence existence;
	enum group group;
	enum rules_home home;
	enum rules_winner identity;
	bool guarded;
	bool atomic;
	bool may_delete_win;
	bool writes_fields;
	unsigned coalesce_s;
};

extern const struct built_in_row rules_twin_rows[];
extern const size_t rules_twin_count;

/* --- build.c: problems are words, NULL when memory is out ------------------------------------- */

/* The built-in rows, with room for RULES_ROWS_MAX, unsorted. */
enum err rules_new(struct rules **ret_rules);
void rules_sort(struct rules *rules);
/* Like rules_hash(), but always of the table that is in effect.  In hash.c. */
enum err rules_table_hash(const struct rules *rules, uint8_t ret_hash[RULES_HASH_BYTES]);

bool draft_pattern(struct row_draft *draft, struct arena *arena, struct bytes text,
		   const char **ret_problem);
/* "metadata.annotations[a/b.c]": a field, what is inside it, and an entry's key. */
bool column_read(struct bytes text, struct rule_column *ret_column);
bool draft_winner(struct row_draft *draft, struct arena *arena, struct bytes column,
		  enum rules_winner winner, const char **ret_problem);
/* Puts the row in the place of one with its pattern, or behind all others. */
bool draft_finish(const struct row_draft *draft, struct rules *rules, const char **ret_problem);
/* The row whose pattern this is, else the one that would hold for its keys; never NULL. */
const struct rule *rules_base(const struct rules *rules, const struct row_draft *draft,
			      bool *ret_same);

/* --- match.c ---------------------------------------------------------------------------------- */

bool glob_match(struct bytes glob, struct bytes text);
bool glob_is_plain(struct bytes glob);
/* Whether a namespace may be called so; stars are any run of bytes.  In cover.c. */
bool may_be_namespace(struct bytes text);
/* < 0: a is looked at before b. */
int glob_order(struct bytes a, struct bytes b);

/* Cuts at slashes; what is behind the last component that fits stays with it. */
size_t components_of(struct bytes path, struct bytes ret_components[RULE_COMPONENTS_MAX]);
int rule_order(const struct rule *a, const struct rule *b);
bool rule_matches(const struct rule *rule, const struct bytes *components, size_t count);
/* All keys of b are keys of a; some keys may be of both. */
bool rule_covers(const struct rule *a, const struct rule *b);
bool rule_overlaps(const struct rule *a, const struct rule *b);

/* --- site_secrets.c --------------------------------------------------------------------------- */

/* The rule for an object whose key has these components: `row`, unless it is a kept credential. */
const struct rule *site_secrets_refine(const struct rules *rules, const struct rule *row,
				       const struct bytes *components, size_t count);
/* NULL unless the key is bootstrap data of k3s that replicates. */
const struct rule *site_secrets_find_bootstrap(const struct rules *rules, struct bytes key);

/* --- words.c: the words of a file and of an explanation --------------------------------------- */

#define RULES_FLOWS 4
#define RULES_EXISTENCES 2
#define RULES_HOMES 3
#define RULES_WINNERS 6

/* The number of a word; false: it is none of them. */
bool word_find(const char *const *words, size_t count, struct bytes text, int *ret_number);

extern const char *const rules_owner_words[]; /* of all but NAMED */
extern const char *const rules_winner_texts[];

/* --- lookups ---------------------------------------------------------------------------------- */

/* What the row says of a column; never NULL, for its last one is for all others. */
const struct rule_column *rule_column(const struct rule *rule, const struct column_id *id);
struct rules_key rules_key_of(const struct rules *rules, struct bytes key);
const struct rules_namespace *rules_namespace_of(const struct rules *rules, struct bytes name);

static inline bool is_same_site(const struct site *a, const struct site *b)
{
	return !memcmp(a, b, sizeof(*a));
}

bool view_is_cloud(const struct rules_view *view, const struct site *site);
/* What the file says of the namespace's owner; the rest of the facts stays. */
void subject_set_owner(const struct rules_subject *subject, struct facts *facts);
/* cloud, site, lww, or a site's name, which is in *ret_name. */
enum rules_owner rules_owner_of(struct bytes text, struct bytes *ret_name);

#endif
