/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/query/json_path.h"

#include "shim/base/buffer.h"

#include <stdlib.h>

#define NAME_ENDS ".[]{}(),=!<>'\" \t\r\n"
#define TEXT_BYTES_MAX 65536 /* of a name or a quoted string */

enum step_kind { STEP_SELF, STEP_KEYS, STEP_SLICE, STEP_ALL, STEP_DESCEND, STEP_FILTER };
/* A comparison is the set of the outcomes that it accepts. */
enum { IS_LESS = 1, IS_EQUAL = 2, IS_GREATER = 4, IS_OTHER = 8 };

/* One step, and through `next` the rest of the path.  The first step is always STEP_SELF. */
struct json_path {
	enum step_kind kind;
	json_t *keys;		     /* names and indexes; of a slice: start, end, stride or null */
	struct json_path *condition; /* of a filter */
	unsigned accepted;	     /* 0: the filter only tests that its path exists */
	json_t *operand;
	struct json_path *next;
};

struct path_parser {
	const char *at;
	unsigned steps;
};

struct path_search {
	json_t *found;
	size_t *visits_left;
};

/* --- parsing ---------------------------------------------------------------------------------- */

static struct json_path *take_path(struct path_parser *parser);

static bool skip(struct path_parser *parser, const char *token)
{
	const char *at = parser->at + strspn(parser->at, " ");

	if (strncmp(at, token, strlen(token)) != 0)
		return false;
	parser->at = at + strlen(token);
	return true;
}

/* Reads up to one of the characters in `ends`.  A backslash protects the next character. */
static json_t *take_text(const char **text, const char *ends, bool is_quoted)
{
	static const char letters[] = "nrt", controls[] = "\n\r\t";
	struct buffer buffer = BUFFER_INIT(TEXT_BYTES_MAX);
	const char *at = *text;
	json_t *string = NULL;
	bool ok = true;

	for (; ok && !strchr(ends, *at); at++) {
		const char *character = *at == '\\' && at[1] ? ++at : NULL;

		if (!character)
			character = at;
		else if (is_quoted && strchr(letters, *at))
			character = controls + (strchr(letters, *at) - letters);
		ok = buffer_append(&buffer, bytes_of(character, 1));
	}
	if (ok)
		string = json_stringn((const char *)buffer_bytes(&buffer).data, buffer.size);
	buffer_fini(&buffer);
	*text = at;
	return string;
}

json_t *json_path_take_quoted(const char **text)
{
	const char quote[] = {**text, 0};
	const char *at = *text + 1;
	json_t *string;

	if (*quote != '"' && *quote != '\'')
		return NULL;
	string = take_text(&at, quote, true);
	if (!*at) {
		json_decref(string);
		return NULL;
	}
	*text = at + 1;
	return string;
}

/* A quoted string, a number, true or false. */
static json_t *take_literal(struct path_parser *parser)
{
	size_t size;

	skip(parser, "");
	if (*parser->at == '"' || *parser->at == '\'')
		return json_path_take_quoted(&parser->at);
	size = strcspn(parser->at, " ,:])[{");
	parser->at += size;
	return json_loadb(parser->at - size, size, JSON_DECODE_ANY, NULL);
}

static bool take_filter(struct path_parser *parser, struct json_path *step)
{
	static const struct {
		const char *token;
		unsigned accepted;
	} signs[] = {
		{"==", IS_EQUAL},
		{"!=", IS_LESS | IS_GREATER | IS_OTHER},
		{"<=", IS_LESS | IS_EQUAL},
		{">=", IS_GREATER | IS_EQUAL},
		{"<", IS_LESS},
		{">", IS_GREATER},
	};

	step->kind = STEP_FILTER;
	if (!skip(parser, "@") || !(step->condition = take_path(parser)))
		return false;
	for (size_t i = 0; !step->accepted && i < sizeof(signs) / sizeof(*signs); i++)
		if (skip(parser, signs[i].token))
			step->accepted = signs[i].accepted;
	if (step->accepted && !(step->operand = take_literal(parser)))
		return false;
	return skip(parser, ")");
}

static bool take_slice(struct path_parser *parser, struct json_path *step)
{
	json_t *bound;

	step->kind = STEP_SLICE;
	do {
		skip(parser, "");
		bound = strchr(":]", *parser->at) ? json_null() : take_literal(parser);
		if (json_array_append_new(step->keys, bound) ||
		    (!json_is_null(bound) && !json_is_integer(bound)))
			return false;
	} while (json_array_size(step->keys) < 3 && skip(parser, ":"));
	bound = json_array_get(step->keys, 2);
	return !json_is_integer(bound) || json_integer_value(bound) > 0;
}

/* Reads what is between square brackets. */
static bool take_subscript(struct path_parser *parser, struct json_path *step)
{
	json_t *key;

	if (skip(parser, "?("))
		return take_filter(parser, step);
	if (skip(parser, "*")) {
		step->kind = STEP_ALL;
		return true;
	}
	if (parser->at[strspn(parser->at, " -0123456789")] == ':')
		return take_slice(parser, step);
	do {
		key = take_literal(parser);
		if (json_array_append_new(step->keys, key) ||
		    (!json_is_string(key) && !json_is_integer(key)))
			return false;
	} while (skip(parser, ","));
	return true;
}

static bool take_step(struct path_parser *parser, struct json_path *step)
{
	step->kind = STEP_KEYS;
	step->keys = json_array();
	if (!strncmp(parser->at, "..", 2)) {
		step->kind = STEP_DESCEND;
		parser->at++; /* The second dot starts the next step. */
		return true;
	}
	parser->at += *parser->at == '.';
	if (*parser->at == '[') {
		parser->at++;
		return take_subscript(parser, step) && skip(parser, "]");
	}
	if (*parser->at == '*') {
		parser->at++;
		step->kind = STEP_ALL;
		return true;
	}
	if (!strchr(NAME_ENDS, *parser->at))
		return !json_array_append_new(step->keys, take_text(&parser->at, NAME_ENDS, false));
	step->kind = STEP_SELF;
	return true;
}

static struct json_path *take_path(struct path_parser *parser)
{
	struct json_path *path = calloc(1, sizeof(*path)), *last = path;

	while (last && (*parser->at == '.' || *parser->at == '[' ||
			(last == path && !strchr(NAME_ENDS, *parser->at)))) {
		last->next = calloc(1, sizeof(*last));
		last = last->next;
		if (last && (++parser->steps > JSON_PATH_STEPS_MAX || !take_step(parser, last)))
			last = NULL;
	}
	if (last)
		return path;
	json_path_free(path);
	return NULL;
}

struct json_path *json_path_take(const char **text)
{
	struct path_parser parser = {*text + (**text == '@' || **text == '$'), 0};
	struct json_path *path = take_path(&parser);

	if (parser.at == *text) {
		json_path_free(path);
		return NULL;
	}
	*text = parser.at;
	return path;
}

struct json_path *json_path_parse(const char *text)
{
	bool has_braces = *text == '{';
	const char *at = text + has_braces;
	struct json_path *path = json_path_take(&at);

	if (!strcmp(at, has_braces ? "}" : ""))
		return path;
	json_path_free(path);
	return NULL;
}

void json_path_free(struct json_path *path)
{
	if (!path)
		return;
	json_path_free(path->next);
	json_path_free(path->condition);
	json_decref(path->keys);
	json_decref(path->operand);
	free(path);
}

bool json_path_starts_with(const struct json_path *path, const char *name)
{
	const char *first =
		path->next ? json_string_value(json_array_get(path->next->keys, 0)) : NULL;

	return first && !strcmp(first, name);
}

/* --- searching -------------------------------------------------------------------------------- */

static bool visit(struct path_search *search, const struct json_path *step, json_t *value);

static bool visit_children(struct path_search *search, const struct json_path *step, json_t *value)
{
	for (void *at = json_object_iter(value); at; at = json_object_iter_next(value, at))
		if (!visit(search, step, json_object_iter_value(at)))
			return false;
	for (size_t i = 0; i < json_array_size(value); i++)
		if (!visit(search, step, json_array_get(value, i)))
			return false;
	return true;
}

/* A negative index counts from the end. */
static json_int_t position(const json_t *index, const json_t *array)
{
	json_int_t number = json_integer_value(index);

	return number < 0 ? number + (json_int_t)json_array_size(array) : number;
}

static bool visit_keys(struct path_search *search, const struct json_path *step, json_t *value)
{
	for (size_t i = 0; i < json_array_size(step->keys); i++) {
		const json_t *key = json_array_get(step->keys, i);
		json_int_t index = position(key, value);
		json_t *child = NULL;

		if (json_is_string(key))
			child = json_object_get(value, json_string_value(key));
		else if (index >= 0 && index < (json_int_t)json_array_size(value))
			child = json_array_get(value, (size_t)index);
		if (!visit(search, step->next, child))
			return false;
	}
	return true;
}

static bool visit_slice(struct path_search *search, const struct json_path *step, json_t *array)
{
	const json_t *last = json_array_get(step->keys, 1);
	json_int_t size = (json_int_t)json_array_size(array);
	json_int_t start = position(json_array_get(step->keys, 0), array);
	json_int_t end = json_is_integer(last) ? position(last, array) : size;
	json_int_t stride = json_integer_value(json_array_get(step->keys, 2));

	if (stride > size)
		stride = size;
	for (json_int_t i = start < 0 ? 0 : start; i < end && i < size; i += stride ? stride : 1)
		if (!visit(search, step->next, json_array_get(array, (size_t)i)))
			return false;
	return true;
}

static unsigned compare(const json_t *a, const json_t *b)
{
	int order;

	if (json_is_string(a) && json_is_string(b))
		order = strcmp(json_string_value(a), json_string_value(b));
	else if (json_is_integer(a) && json_is_integer(b))
		order = (json_integer_value(a) > json_integer_value(b)) -
			(json_integer_value(a) < json_integer_value(b));
	else if (json_is_number(a) && json_is_number(b))
		order = (json_number_value(a) > json_number_value(b)) -
			(json_number_value(a) < json_number_value(b));
	else
		return json_equal(a, b) ? IS_EQUAL : IS_OTHER;
	if (!order)
		return IS_EQUAL;
	return order < 0 ? IS_LESS : IS_GREATER;
}

static bool visit_filtered(struct path_search *search, const struct json_path *step, json_t *array)
{
	struct path_search inner = {json_array(), search->visits_left};
	bool ok = inner.found;

	for (size_t i = 0; ok && i < json_array_size(array); i++) {
		bool is_met = false;

		json_array_clear(inner.found);
		ok = visit(&inner, step->condition, json_array_get(array, i));
		for (size_t j = 0; !is_met && j < json_array_size(inner.found); j++)
			is_met = !step->accepted ||
				 (compare(json_array_get(inner.found, j), step->operand) &
				  step->accepted);
		if (ok && is_met)
			ok = visit(search, step->next, json_array_get(array, i));
	}
	json_decref(inner.found);
	return ok;
}

static bool visit(struct path_search *search, const struct json_path *step, json_t *value)
{
	if (!*search->visits_left)
		return false;
	--*search->visits_left;
	if (!value)
		return true;
	if (!step)
		return !json_array_append(search->found, value);
	switch (step->kind) {
	case STEP_KEYS:
		return visit_keys(search, step, value);
	case STEP_SLICE:
		return visit_slice(search, step, value);
	case STEP_ALL:
		return visit_children(search, step->next, value);
	case STEP_DESCEND:
		return visit(search, step->next, value) && visit_children(search, step, value);
	case STEP_FILTER:
		return visit_filtered(search, step, value);
	case STEP_SELF:
		break;
	}
	return visit(search, step->next, value);
}

json_t *json_path_find(const struct json_path *path, const json_t *root)
{
	size_t visits_left = JSON_PATH_VISITS_MAX;
	struct path_search search = {json_array(), &visits_left};

	if (search.found && visit(&search, path, (json_t *)root))
		return search.found;
	json_decref(search.found);
	return NULL;
}
