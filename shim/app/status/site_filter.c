/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/status/site_filter.h"

#include "shim/net/query.h"

#include <string.h>

static bool contains(const json_t *text, const char *word)
{
	return json_is_string(text) && strcasestr(json_string_value(text), word);
}

static bool in_name(const struct site_summary *site, const char *word)
{
	return strcasestr(site->name, word);
}

static bool in_state(const struct site_summary *site, const char *word)
{
	return strcasestr(site->state, word);
}

static bool in_versions(const struct site_summary *site, const char *word)
{
	for (size_t i = 0; i < json_array_size(site->versions); i++)
		if (contains(json_array_get(site->versions, i), word))
			return true;
	return false;
}

static bool in_labels(const struct site_summary *site, const char *word)
{
	const char *key;
	json_t *value;

	json_object_foreach(site->labels, key, value)
	{
		size_t size = strlen(key);

		if (strcasestr(key, word) || contains(value, word))
			return true;
		if (!strncasecmp(word, key, size) && word[size] == '=' && json_is_string(value) &&
		    !strcasecmp(word + size + 1, json_string_value(value)))
			return true;
	}
	return false;
}

/* Remedies are not searched, because they mention many things that are not wrong. */
static bool in_problems(const struct site_summary *site, const char *word)
{
	static const char *const members[] = {"alert", "condition", "severity", "machine", "says"};
	json_t *problem;
	size_t i;

	json_array_foreach(site->problems, i, problem)
	{
		for (size_t at = 0; at < sizeof(members) / sizeof(*members); at++)
			if (contains(json_object_get(problem, members[at]), word))
				return true;
	}
	return false;
}

static bool matches_word(const struct site_summary *site, char *word)
{
	static const struct {
		const char *prefix;
		bool (*has)(const struct site_summary *site, const char *word);
	} fields[] = {
		{"name:", in_name},    {"state:", in_state},	  {"version:", in_versions},
		{"label:", in_labels}, {"problem:", in_problems},
	};
	const size_t count = sizeof(fields) / sizeof(*fields);

	for (size_t i = 0; i < count; i++)
		if (!strncasecmp(word, fields[i].prefix, strlen(fields[i].prefix)))
			return fields[i].has(site, word + strlen(fields[i].prefix));
	/* The list shows a colon after the name of a machine or a Placement. */
	if (word[strlen(word) - 1] == ':')
		word[strlen(word) - 1] = 0;
	for (size_t i = 0; i < count; i++)
		if (fields[i].has(site, word))
			return true;
	return false;
}

/* Like strsep(), but double quotes join words, and are removed. */
static char *next_word(char **rest)
{
	char *word = *rest, *from = word, *to = word;
	bool is_quoted = false;

	for (; *from && (is_quoted || (*from != ' ' && *from != '\t')); from++) {
		if (*from == '"')
			is_quoted = !is_quoted;
		else
			*to++ = *from;
	}
	*rest = *from ? from + 1 : NULL;
	*to = 0;
	return word;
}

bool site_filter_matches(const char *filter, const struct site_summary *site)
{
	char words[PARAMETER_BYTES], *rest = words;

	snprintf(words, sizeof(words), "%s", filter);
	while (rest) {
		char *word = next_word(&rest);

		if (word[0] && !matches_word(site, word))
			return false;
	}
	return true;
}
