/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/internal.h"

#include "sync/core/rules/site_secrets.h"

#include <inttypes.h>

static const char *const flow_texts[] = {
	"never: not replicated; each site has its own",
	"up: from the site to the cloud",
	"down: from the cloud to the site",
	"both: replicated in both directions",
};
static const char *const existence_texts[] = {
	"delete-wins: a deletion wins over a concurrent update",
	"update-wins: an update wins over a concurrent deletion",
};
const char *const rules_winner_texts[] = {
	"the last write", "the cloud", "the site", "the cloud", "the side that created the object",
	"the site",
};

static bool put_line(struct buffer *buffer, const char *name, struct bytes text)
{
	return buffer_append_format(buffer, "%-10s ", name) &&
	       plain_append(buffer, PLAIN_TEXT, text) && buffer_append(buffer, BYTES_LITERAL("\n"));
}

static bool put_column(struct buffer *buffer, const struct rule_column *column)
{
	return buffer_append_format(buffer, "%-10s ", "winner") &&
	       rules_put_column(column, buffer) &&
	       buffer_append_format(buffer, " = %s: %s\n", rules_winner_words[column->winner],
				    rules_winner_texts[column->winner]);
}

static bool put_source(struct buffer *buffer, const struct rule *rule)
{
	if (!rule->pattern.size)
		return put_line(buffer, "rule", BYTES_LITERAL("none"));
	if (!buffer_append_format(buffer, "%-10s ", "rule") ||
	    !plain_append(buffer, PLAIN_TEXT, rule->pattern))
		return false;
	if (rule->line)
		return buffer_append_format(buffer, " (line %u of the rule file)\n", rule->line);
	return buffer_append(buffer, BYTES_LITERAL(" (built in, profile twin)\n"));
}

static bool put_said(struct buffer *buffer, const struct rules_namespace *said)
{
	bool ok = buffer_append_format(buffer, "%-10s ", "namespace") &&
		  plain_append(buffer, PLAIN_TEXT, said->pattern);

	if (said->has_flow)
		ok = ok && buffer_append_format(buffer, ", flow %s", rules_flow_words[said->flow]);
	if (said->home_name.size)
		ok = ok && buffer_append(buffer, BYTES_LITERAL(", home ")) &&
		     plain_append(buffer, PLAIN_TEXT, said->home_name);
	if (said->owner != OWNER_NONE)
		ok = ok && buffer_append(buffer, BYTES_LITERAL(", owner ")) &&
		     plain_append(buffer, PLAIN_TEXT,
				  said->owner == OWNER_NAMED
					  ? said->owner_name
					  : bytes_of_string(rules_owner_words[said->owner]));
	return ok && buffer_append_format(buffer, " (line %u of the rule file)\n", said->line);
}

static bool put_merging(struct buffer *buffer, const struct rule *rule)
{
	const char *existence = rule->may_delete_win
					? "delete-wins, or update-wins with a peer before 0.7.0"
					: existence_texts[rule->existence];
	const char *atomic = rule->writes_fields
				     ? "only a write that changes the owners writes all fields"
				     : "fields of concurrent writes are never merged";
	bool ok = put_line(buffer, "existence", bytes_of_string(existence)) &&
		  put_line(buffer, "group", bytes_of_string(rules_group_words[rule->group])) &&
		  put_line(buffer, "identity", bytes_of_string(rules_winner_texts[rule->identity]));

	for (size_t i = 0; ok && i < rule->column_count; i++)
		ok = put_column(buffer, &rule->columns[i]);
	if (rule->atomic)
		ok = ok && put_line(buffer, "atomic", bytes_of_string(atomic));
	if (rule->guarded)
		ok = ok && put_line(buffer, "guarded",
				    BYTES_LITERAL("a deletion also deletes the contained objects, "
						  "and may need approval"));
	if (rule->coalesce_s)
		ok = ok && buffer_append_format(buffer, "%-10s replicated at most every %u s\n",
						"interval", rule->coalesce_s);
	for (size_t i = 0; ok && i < rule->except_type_count; i++)
		ok = put_line(buffer, "skip type", rule->except_types[i]);
	return ok;
}

bool rules_explain(const struct rules *rules, struct bytes key, struct buffer *buffer)
{
	const struct rule *rule = rules_find(rules, key);
	struct rules_key parts = rules_key_of(rules, key);
	const struct rules_namespace *said = rules_namespace_of(rules, parts.namespace);
	struct rules_subject subject = {.rule = rule, .said = said};
	bool ok = put_line(buffer, "key", key) && put_source(buffer, rule);

	if (said)
		ok = ok && put_said(buffer, said);
	ok = ok &&
	     put_line(buffer, "flow", bytes_of_string(flow_texts[rules_flow(&subject, NULL)]));
	if (rules_depend_on_credentials_default(rules, key))
		ok = ok && put_line(buffer, "exception",
				    BYTES_LITERAL("by default, this credential is not replicated, "
						  "unless the site joined with 0.3.0 or earlier"));
	if (!rules_keeps(rules, key, rule))
		ok = ok && put_merging(buffer, rule);
	return ok && put_line(buffer, "reason", rule->why);
}
