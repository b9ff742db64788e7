/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/internal.h"

const char *const rules_flow_words[] = {"never", "up", "down", "both"};
const char *const rules_existence_words[] = {"delete-wins", "update-wins"};
const char *const rules_group_words[] = {"core", "events"};
const char *const rules_home_words[] = {"namespace", "node", "pod"};
const char *const rules_owner_words[] = {"", "cloud", "site", "lww"};
const char *const rules_winner_words[] = {"lww", "cloud", "home", "owner", "creator", "site"};

bool word_find(const char *const *words, size_t count, struct bytes text, int *ret_number)
{
	for (size_t i = 0; i < count; i++)
		if (bytes_equal(text, bytes_of_string(words[i]))) {
			*ret_number = (int)i;
			return true;
		}
	return false;
}

enum rules_owner rules_owner_of(struct bytes text, struct bytes *ret_name)
{
	int number;

	*ret_name = bytes_of(NULL, 0);
	if (word_find(rules_owner_words, OWNER_NAMED, text, &number))
		return (enum rules_owner)number;
	*ret_name = text;
	return OWNER_NAMED;
}

bool rules_put_column(const struct rule_column *column, struct buffer *buffer)
{
	bool ok = true;

	if (!column->field.size)
		ok = buffer_append(buffer, BYTES_LITERAL("*"));
	ok = ok && plain_append(buffer, PLAIN_TEXT, column->field);
	if (column->sub.size)
		ok = ok && buffer_append(buffer, BYTES_LITERAL(".")) &&
		     plain_append(buffer, PLAIN_TEXT, column->sub);
	if (column->entry.size)
		ok = ok && buffer_append(buffer, BYTES_LITERAL("[")) &&
		     plain_append(buffer, PLAIN_TEXT, column->entry) &&
		     buffer_append(buffer, BYTES_LITERAL("]"));
	return ok;
}
