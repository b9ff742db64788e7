/* SPDX-License-Identifier: Apache-2.0 */
/* file_review_fields.c - finds the fields in a rule that its objects lack, or that do not merge
 * separately. */
#include "sync/core/codec/layout.h"
#include "sync/core/rules/file.h"
#include "sync/core/rules/kind.h"

#include <stdio.h>

#define ADVICE_BYTES 384
#define FIELD_EDITS_MAX 2

static const struct kind_layout *layout_of(const struct kind *kind)
{
	struct bytes names = bytes_of_string(kind ? kind->names : ""),
		     plural = slice_cut(&names, ' ');

	return layout_of_singular(slice_is(plural, "endpoints") ? plural : slice_until(names, ' '));
}

static bool has_field(const struct kind_layout *layout, struct bytes field)
{
	struct bytes names = bytes_of_string(layout->names);

	while (names.size)
		if (bytes_equal(slice_cut(&names, ','), field))
			return true;
	return slice_is(field, "metadata");
}

/* Each function advise_*() returns whether the winner has no effect, and then writes why. */
static bool advise_field(const struct kind_layout *layout, bool is_built_in, struct bytes field,
			 char advice[ADVICE_BYTES])
{
	static const char *const usual[] = {"metadata", "spec", "status"};

	if (has_field(layout, field) || field.data[0] == '#')
		return false;
	for (size_t i = 0; i < sizeof(usual) / sizeof(*usual); i++) {
		struct bytes name = bytes_of_string(usual[i]);
		const struct field_layout *outer = layout_of_field(layout, name);

		if (outer && layout_of_inner(outer, field))
			return snprintf(advice, ADVICE_BYTES,
					"the path is incomplete; write %s.%.*s", usual[i],
					TEXT_OF(field));
		if (has_field(layout, name) &&
		    name_is_near(field, name, is_built_in ? FIELD_EDITS_MAX : 1))
			return snprintf(advice, ADVICE_BYTES,
					"the field is unknown; did you mean %s?", usual[i]);
	}
	return is_built_in &&
	       snprintf(advice, ADVICE_BYTES, "the fields of this resource are metadata,%s",
			layout->names);
}

static bool advise_subfield(const struct field_layout *field, const struct rule_column *column,
			    char advice[ADVICE_BYTES])
{
	struct bytes entry = column->sub, name = slice_cut(&entry, '.');

	if (field && field->mode == FIELD_MODE_MAP)
		return snprintf(advice, ADVICE_BYTES, "an entry needs brackets; write %s[%.*s]",
				field->name, TEXT_OF(column->sub));
	for (const struct field_layout *inner = field ? field->inner : NULL; inner && inner->name;
	     inner++) {
		if (!name_is_near(name, bytes_of_string(inner->name), FIELD_EDITS_MAX))
			continue;
		if (!entry.size)
			entry = column->entry;
		return snprintf(advice, ADVICE_BYTES,
				"the field is unknown; did you mean %s.%s%s%.*s%s?", field->name,
				inner->name, entry.size ? "[" : "", TEXT_OF(entry),
				entry.size ? "]" : "");
	}
	return snprintf(advice, ADVICE_BYTES,
			"%.*s is not merged at that level of detail; write %.*s",
			TEXT_OF(column->field), TEXT_OF(column->field));
}

static bool advise_column(const struct kind_layout *layout, bool is_built_in,
			  const struct rule_column *column, char advice[ADVICE_BYTES])
{
	const struct field_layout *field = layout_of_field(layout, column->field), *last = field;

	if (advise_field(layout, is_built_in, column->field, advice))
		return true;
	if (field && column->sub.size)
		last = layout_of_inner(field, column->sub);
	if (!last)
		return (column->sub.size || column->entry.size) &&
		       advise_subfield(field, column, advice);
	/* An entry that several values identify, such as a taint, has no name in a rule file. */
	if (!column->entry.size ||
	    (glob_is_plain(column->entry) && last->mode != FIELD_MODE_ONE && !last->keys[1].name))
		return false;
	return snprintf(advice, ADVICE_BYTES, "no entry can have this name; write %s%s%.*s",
			field->name, column->sub.size ? "." : "", TEXT_OF(column->sub));
}

static bool advise_winner(const struct rule *rule, const struct rule_column *column,
			  char advice[ADVICE_BYTES])
{
	const struct kind *kind = kind_of_path(rule->pattern);
	bool is_spec = slice_is(column->field, "spec") && !column->sub.size && !column->entry.size;

	/* The winner of the spec also selects the version of an atomic or encrypted object. */
	if (!column->field.size ||
	    (is_spec && (rule->atomic || slice_is(rule->components[0], "secrets"))))
		return false;
	if (rule->atomic && !slice_is(column->sub, "finalizers"))
		return snprintf(advice, ADVICE_BYTES,
				"these objects win as a whole; set the winner of \"*\", or "
				"`atomic: false`");
	if (kind)
		return advise_column(layout_of(kind), true, column, advice);
	for (size_t i = 0; i < rules_kind_count; i++)
		if (glob_match(rule->components[0],
			       slice_until(bytes_of_string(rules_kinds[i].stored), '/')) &&
		    !advise_column(layout_of(&rules_kinds[i]), true, column, advice))
			return false;
	/* A custom resource is split like the built-in kind of the same name, if there is one. */
	kind = rule->component_count > 1 ? kind_find(rule->components[1]) : NULL;
	return advise_column(layout_of(kind), false, column, advice);
}

void file_review_fields(struct reader *reader, const yaml_node_t *node, const struct rule *rule)
{
	const yaml_node_t *winners = file_value(reader, node, "winners");
	const yaml_node_t *types = file_value(reader, node, "except-types");
	const struct kind *kind = kind_of_path(rule->pattern);

	if (file_count(types) && kind && !has_field(layout_of(kind), BYTES_LITERAL("type")))
		file_doubt(
			reader, types,
			"except-types has no effect: this resource has no top-level field `type`");
	if (!winners)
		return;
	for (const yaml_node_pair_t *pair = winners->data.mapping.pairs.start;
	     pair < winners->data.mapping.pairs.top; pair++) {
		const yaml_node_t *key = file_node(reader, pair->key);
		char advice[ADVICE_BYTES];
		struct rule_column column;
		struct bytes text;

		if (file_text(reader, key, "a field", &text) && column_read(text, &column) &&
		    advise_winner(rule, &column, advice))
			file_doubt(reader, key, "the winner of %.*s has no effect: %s",
				   TEXT_OF(text), advice);
	}
}
