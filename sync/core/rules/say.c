/* SPDX-License-Identifier: Apache-2.0 */
/* say.c - why a column's winner wins, in words. */
#include "sync/core/rules/internal.h"

bool rules_may_own(const struct rules_subject *subject, const struct column_id *id)
{
	const struct rule_column *column = rule_column(subject->rule, id);

	return column->winner != WINNER_HOME && column->winner != WINNER_SITE;
}

static bool put_row(const struct rules_subject *subject, const struct rule_column *column,
		    struct buffer *buffer)
{
	enum rules_winner winner = column->winner;
	bool ok = buffer_append(buffer, BYTES_LITERAL("rule `")) &&
		  plain_append(buffer, PLAIN_TEXT,
			       subject->rule->pattern.size ? subject->rule->pattern
							   : BYTES_LITERAL("*"));

	if (subject->rule->line)
		ok = ok && buffer_append_format(buffer, "` (line %u of the rule file), ",
						subject->rule->line);
	else
		ok = ok && buffer_append(buffer, BYTES_LITERAL("` (built in, profile twin), "));
	return ok && rules_put_column(column, buffer) &&
	       buffer_append_format(buffer, " = %s: %s", rules_winner_words[winner],
				    rules_winner_texts[winner]);
}

/* The file's word for the namespace, or else the object's annotation. */
static bool put_owner(const struct rules_subject *subject, const struct facts *facts,
		      struct buffer *buffer)
{
	static const char *const owners[] = {
		[OWNER_NONE] = "nobody",	[OWNER_CLOUD] = "the cloud",
		[OWNER_SITE] = "the site",	[OWNER_LWW] = "the last write",
		[OWNER_NAMED] = "a named site",
	};
	struct facts said = {.owner = OWNER_NONE};
	bool is_said;

	subject_set_owner(subject, &said);
	is_said = said.owner == facts->owner;
	return buffer_append_format(buffer, "; overridden: %s wins, according to ",
				    owners[facts->owner]) &&
	       (is_said ? buffer_append_format(buffer, "line %u of the rule file",
					       subject->said->line)
			: buffer_append_format(buffer, "the object's annotation %s",
					       RULES_OWNER_ANNOTATION));
}

bool rules_say_winner(const struct rules_subject *subject, const struct facts *facts,
		      const struct column_id *id, struct buffer *buffer)
{
	bool ok = put_row(subject, rule_column(subject->rule, id), buffer);

	if (facts->owner == OWNER_NONE || !rules_may_own(subject, id))
		return ok;
	return ok && put_owner(subject, facts, buffer);
}

const char *rules_say_site(const struct rules_subject *subject, const struct facts *facts,
			   const struct column_id *id, const struct site *site)
{
	const struct rule_column *column = rule_column(subject->rule, id);
	bool cloud = view_is_cloud(subject->view, site);

	if (column->winner == WINNER_CREATOR && is_same_site(&facts->creator, site))
		return cloud ? "the cloud, which created the object"
			     : "the site that created the object";
	return cloud ? "the cloud" : "a site";
}
