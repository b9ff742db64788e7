/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/query/json_template.h"

#include "sync/twin/query/json_path.h"
#include "sync/twin/query/json_print.h"

#include <stdlib.h>

enum template_kind { TEMPLATE_TEXT, TEMPLATE_PATH, TEMPLATE_RANGE, TEMPLATE_END };

struct template_part {
	enum template_kind kind;
	json_t *text;
	struct json_path *path;
	bool is_from_root; /* The path starts with $. */
	size_t end;	   /* of a range: the index of its {end} */
};

struct json_template {
	struct template_part parts[JSON_TEMPLATE_PARTS_MAX];
	size_t count;
	bool wants_list;
};

struct template_run {
	const struct json_template *template;
	const json_t *root;
	struct buffer *buffer;
	size_t rounds_left;
};

static bool take_keyword(const char **at, const char *keyword)
{
	size_t size = strlen(keyword);

	if (strncmp(*at, keyword, size) != 0 || !strchr(" }", (*at)[size]))
		return false;
	*at += size + strspn(*at + size, " ");
	return true;
}

static bool take_part(const char **text, struct template_part *part)
{
	const char *at = *text;

	if (*at != '{') {
		*text += strcspn(at, "{");
		part->text = json_stringn(at, (size_t)(*text - at));
		return part->text;
	}
	at += 1 + strspn(at + 1, " ");
	if (take_keyword(&at, "end")) {
		part->kind = TEMPLATE_END;
	} else if (*at == '"' || *at == '\'') {
		part->text = json_path_take_quoted(&at);
	} else {
		part->kind = take_keyword(&at, "range") ? TEMPLATE_RANGE : TEMPLATE_PATH;
		part->is_from_root = *at == '$';
		part->path = json_path_take(&at);
	}
	at += strspn(at, " ");
	*text = at + (*at == '}');
	return *at == '}' && (part->kind == TEMPLATE_END || part->text || part->path);
}

/* Gives the last part, an {end}, to the innermost range that has none. */
static bool close_range(struct json_template *template)
{
	for (size_t i = template->count - 1; i > 0; i--) {
		struct template_part *part = &template->parts[i - 1];

		if (part->kind == TEMPLATE_RANGE && !part->end) {
			part->end = template->count - 1;
			return true;
		}
	}
	return false;
}

struct json_template *json_template_parse(const char *text, const char **ret_rest)
{
	struct json_template *template = calloc(1, sizeof(*template));
	bool ok = template, has_path = false;
	const char *open_range = NULL;
	size_t depth = 0;

	*ret_rest = text;
	while (ok && *text && template->count < JSON_TEMPLATE_PARTS_MAX) {
		struct template_part *part = &template->parts[template->count++];

		*ret_rest = text;
		ok = take_part(&text, part) &&
		     (part->kind != TEMPLATE_END || close_range(template));
		if (part->kind == TEMPLATE_RANGE && !depth++)
			open_range = *ret_rest;
		depth -= ok && part->kind == TEMPLATE_END;
		if (part->path && !has_path)
			template->wants_list = json_path_starts_with(part->path, "items");
		has_path = has_path || part->path;
	}
	if (ok && !*text && !depth)
		return template;
	if (ok)
		*ret_rest = *text ? text : open_range;
	json_template_free(template);
	return NULL;
}

void json_template_free(struct json_template *template)
{
	for (size_t i = 0; template && i < template->count; i++) {
		json_decref(template->parts[i].text);
		json_path_free(template->parts[i].path);
	}
	free(template);
}

static bool apply_parts(struct template_run *run, size_t at, const json_t *current);

static bool apply_path(struct template_run *run, size_t at, const json_t *current)
{
	const struct template_part *part = &run->template->parts[at];
	json_t *found = json_path_find(part->path, part->is_from_root ? run->root : current);
	bool ok = found;

	for (size_t i = 0; ok && i < json_array_size(found); i++)
		if (part->kind == TEMPLATE_RANGE)
			ok = run->rounds_left-- &&
			     apply_parts(run, at + 1, json_array_get(found, i));
		else
			ok = (!i || buffer_append(run->buffer, BYTES_LITERAL(" "))) &&
			     json_print_bare(run->buffer, json_array_get(found, i));
	json_decref(found);
	return ok;
}

/* Applies the parts from `at` to the end of their range, or of the template. */
static bool apply_parts(struct template_run *run, size_t at, const json_t *current)
{
	for (; at < run->template->count; at++) {
		const struct template_part *part = &run->template->parts[at];

		if (part->kind == TEMPLATE_END)
			break;
		if (part->text ? !json_print_bare(run->buffer, part->text)
			       : !apply_path(run, at, current))
			return false;
		if (part->kind == TEMPLATE_RANGE)
			at = part->end;
	}
	return true;
}

bool json_template_apply(const struct json_template *template, const json_t *object,
			 struct buffer *buffer)
{
	json_t *root = template->wants_list ? json_pack("{s[O]}", "items", object)
					    : json_incref((json_t *)object);
	struct template_run run = {template, root, buffer, JSON_TEMPLATE_ROUNDS_MAX};
	bool ok = root && apply_parts(&run, 0, root);

	json_decref(root);
	return ok;
}
