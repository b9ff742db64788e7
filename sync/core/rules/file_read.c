/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/file.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

/* --- problems --------------------------------------------------------------------------------- */

bool file_fail(struct reader *reader, const yaml_node_t *node, const char *format, ...)
{
	yaml_mark_t mark = node ? node->start_mark : (yaml_mark_t){0};
	va_list args;
	int used = snprintf(reader->problem, RULES_PROBLEM_BYTES,
			    "line %zu, column %zu: ", mark.line + 1, mark.column + 1);

	va_start(args, format);
	vsnprintf(reader->problem + used, RULES_PROBLEM_BYTES - (size_t)used, format, args);
	va_end(args);
	return false;
}

bool file_fail_build(struct reader *reader, const yaml_node_t *node, const char *problem)
{
	if (problem)
		return file_fail(reader, node, "%s", problem);
	reader->no_memory = true;
	return false;
}

/* --- values ----------------------------------------------------------------------------------- */

yaml_node_t *file_node(struct reader *reader, int number)
{
	return yaml_document_get_node(&reader->document, number);
}

size_t file_count(const yaml_node_t *list)
{
	if (!list || list->type != YAML_SEQUENCE_NODE)
		return 0;
	return (size_t)(list->data.sequence.items.top - list->data.sequence.items.start);
}

yaml_node_t *file_item(struct reader *reader, const yaml_node_t *list, size_t number)
{
	return file_node(reader, list->data.sequence.items.start[number]);
}

bool file_text(struct reader *reader, const yaml_node_t *node, const char *name,
	       struct bytes *ret_text)
{
	struct bytes text = {0};

	if (node->type != YAML_SCALAR_NODE)
		return file_fail(reader, node, "%s must be a single value, not a list or a mapping",
				 name);
	text = bytes_of(node->data.scalar.value, node->data.scalar.length);
	if (!text.size)
		return file_fail(reader, node, "%s has no value; add one, or remove the line",
				 name);
	if (text.size > RULES_TEXT_BYTES_MAX)
		return file_fail(reader, node, "%s is longer than %d bytes", name,
				 RULES_TEXT_BYTES_MAX);
	if (memchr(text.data, 0, text.size))
		return file_fail(reader, node, "%s contains a NUL byte", name);
	*ret_text = text;
	return true;
}

bool file_keep_text(struct reader *reader, const yaml_node_t *node, const char *name,
		    struct bytes *ret_text)
{
	struct bytes text = {0};

	if (!file_text(reader, node, name, &text))
		return false;
	if (!arena_copy(&reader->rules->arena, text, ret_text))
		return file_fail_build(reader, node, NULL);
	return true;
}

bool file_keep_name(struct reader *reader, const yaml_node_t *node, const char *name,
		    struct bytes *ret_text)
{
	struct bytes text = {0};
	uint8_t *copy;

	if (!file_text(reader, node, name, &text))
		return false;
	copy = arena_alloc(&reader->rules->arena, text.size);
	if (!copy)
		return file_fail_build(reader, node, NULL);
	for (size_t i = 0; i < text.size; i++)
		copy[i] = (uint8_t)tolower(text.data[i]);
	*ret_text = bytes_of(copy, text.size);
	return true;
}

static bool find_word(const struct words *words, struct bytes text, int *ret_number)
{
	for (size_t i = 0; i < words->count; i++)
		if (text.size == strlen(words->list[i]) &&
		    !strncasecmp((const char *)text.data, words->list[i], text.size)) {
			*ret_number = (int)i;
			return true;
		}
	return false;
}

bool file_word(struct reader *reader, const yaml_node_t *node, const struct words *words,
	       int *ret_number)
{
	char list[160] = "";
	size_t used = 0;
	struct bytes text = {0};

	if (!file_text(reader, node, words->name, &text))
		return false;
	if (find_word(words, text, ret_number))
		return true;
	for (size_t i = 0; i < words->count; i++)
		used += (size_t)snprintf(list + used, sizeof list - used, "%s%s",
					 !i			 ? ""
					 : i + 1 == words->count ? " or "
								 : ", ",
					 words->list[i]);
	return file_fail(reader, node, "%s cannot be \"%.*s\"; use %s", words->name,
			 text.size > 60 ? 60 : (int)text.size, (const char *)text.data, list);
}

static const char *const truth_words[] = {"false", "true"};

/* Those of YAML 1.1, too, as people know them from Kubernetes' files. */
static const char *const all_truth_words[] = {"false", "true", "no", "yes", "off", "on"};

bool set_word(struct reader *reader, yaml_node_t *node, void *into)
{
	const struct setting *setting = reader->setting;
	struct words words = {setting->name, setting->words, (size_t)setting->most};
	int number;

	if (!file_word(reader, node, &words, &number))
		return false;
	memcpy(into, &number, sizeof(number)); /* enums are that large */
	return true;
}

bool set_truth(struct reader *reader, yaml_node_t *node, void *into)
{
	const char *name = reader->setting->name;
	struct bytes text = {0};
	int number;

	if (!file_text(reader, node, name, &text))
		return false;
	if (!find_word(&(struct words){name, all_truth_words, 6}, text, &number) &&
	    !file_word(reader, node, &(struct words){name, truth_words, 2}, &number))
		return false;
	*(bool *)into = number % 2;
	return true;
}

bool set_text(struct reader *reader, yaml_node_t *node, void *into)
{
	return file_keep_text(reader, node, reader->setting->name, into);
}

static bool read_digits(struct bytes text, size_t digits_max, int64_t *ret_number)
{
	int64_t number = 0;

	if (!text.size || text.size > digits_max)
		return false;
	for (size_t i = 0; i < text.size; i++) {
		if (text.data[i] < '0' || text.data[i] > '9')
			return false;
		number = number * 10 + (text.data[i] - '0');
	}
	*ret_number = number;
	return true;
}

bool set_number(struct reader *reader, yaml_node_t *node, void *into)
{
	const struct setting *setting = reader->setting;
	struct bytes text = {0};
	int64_t number;

	if (!file_text(reader, node, setting->name, &text))
		return false;
	if (read_digits(text, 9, &number) && (!setting->most || number <= setting->most)) {
		memcpy(into, &number, sizeof(number));
		return true;
	}
	return setting->most ? file_fail(reader, node, "%s must be an integer from 0 to %lld",
					 setting->name, (long long)setting->most)
			     : file_fail(reader, node, "%s must be an integer, 0 or greater",
					 setting->name);
}

bool set_duration(struct reader *reader, yaml_node_t *node, void *into)
{
	static const struct {
		char unit;
		int64_t ms;
	} units[] = {{'s', 1000}, {'m', 60000}, {'h', 3600000}, {'d', 86400000}};
	const char *name = reader->setting->name;
	struct bytes text = {0};
	int64_t number;

	if (!file_text(reader, node, name, &text))
		return false;
	for (size_t i = 0; i < sizeof(units) / sizeof(*units); i++)
		if ((char)text.data[text.size - 1] == units[i].unit &&
		    read_digits(bytes_of(text.data, text.size - 1), 6, &number)) {
			*(int64_t *)into = number * units[i].ms;
			return true;
		}
	return file_fail(reader, node,
			 "%s must be a duration with the unit s, m, h or d, for example 90s or 12h",
			 name);
}

bool set_already(struct reader *reader, yaml_node_t *node, void *into)
{
	(void)reader, (void)node, (void)into;
	return true;
}

/* --- mappings --------------------------------------------------------------------------------- */

/* The first pair with that name, among those before the end; NULL: there is none. */
static const yaml_node_pair_t *find_pair(struct reader *reader, const yaml_node_t *mapping,
					 const yaml_node_pair_t *end, struct bytes name)
{
	for (const yaml_node_pair_t *pair = mapping->data.mapping.pairs.start; pair < end; pair++) {
		const yaml_node_t *key = file_node(reader, pair->key);

		if (key->type == YAML_SCALAR_NODE &&
		    bytes_equal(bytes_of(key->data.scalar.value, key->data.scalar.length), name))
			return pair;
	}
	return NULL;
}

yaml_node_t *file_value(struct reader *reader, const yaml_node_t *mapping, const char *name)
{
	const yaml_node_pair_t *pair = NULL;

	if (mapping && mapping->type == YAML_MAPPING_NODE)
		pair = find_pair(reader, mapping, mapping->data.mapping.pairs.top,
				 bytes_of_string(name));
	return pair ? file_node(reader, pair->value) : NULL;
}

bool file_is_twice(struct reader *reader, const yaml_node_t *mapping, const yaml_node_pair_t *at,
		   struct bytes name)
{
	return find_pair(reader, mapping, at, name);
}

static const struct setting *find_setting(const struct settings *settings, struct bytes name)
{
	for (size_t i = 0; i < settings->count; i++)
		if (bytes_equal(name, bytes_of_string(settings->list[i].name)))
			return &settings->list[i];
	return NULL;
}

static bool fail_unknown(struct reader *reader, const yaml_node_t *key,
			 const struct settings *settings, struct bytes name)
{
	char list[256] = "";
	size_t used = 0;

	for (size_t i = 0; i < settings->count; i++)
		used += (size_t)snprintf(list + used, sizeof list - used, "%s%s", i ? ", " : "",
					 settings->list[i].name);
	return file_fail(reader, key, "unknown setting \"%.*s\"; %s accepts %s",
			 name.size > 60 ? 60 : (int)name.size, (const char *)name.data,
			 settings->what, list);
}

bool file_settings(struct reader *reader, const yaml_node_t *mapping,
		   const struct settings *settings, void *target)
{
	if (mapping->type != YAML_MAPPING_NODE)
		return file_fail(reader, mapping, "%s must be a mapping of `name: value` lines",
				 settings->what);
	for (const yaml_node_pair_t *pair = mapping->data.mapping.pairs.start;
	     pair < mapping->data.mapping.pairs.top; pair++) {
		const yaml_node_t *key = file_node(reader, pair->key);
		const struct setting *setting;
		struct bytes name = {0};

		if (!file_text(reader, key, "a name", &name))
			return false;
		setting = find_setting(settings, name);
		if (!setting)
			return fail_unknown(reader, key, settings, name);
		if (file_is_twice(reader, mapping, pair, name))
			return file_fail(reader, key, "%s is set twice; remove one", setting->name);
		reader->setting = setting;
		if (!setting->read(reader, file_node(reader, pair->value),
				   (char *)target + setting->at))
			return false;
	}
	return true;
}
