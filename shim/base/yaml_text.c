/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/yaml_text.h"

#include "shim/base/lookalike.h"
#include "shim/base/yaml_merge.h"

#include <stdio.h>
#include <string.h>

#define LOOK_BACK_LINES_MAX 100 /* each step reads the text from its start */

enum err yaml_refuse(struct yaml_problem *problem, yaml_mark_t mark, const char *mend,
		     const char *text)
{
	problem->line = mark.line + 1;
	problem->column = mark.column + 1;
	problem->mend = mend;
	snprintf(problem->text, sizeof(problem->text), "%s", text);
	return ERR_MALFORMED;
}

/* --- what libyaml says ------------------------------------------------------------------------ */

/* Where a byte stands; lines end as YAML has it. */
static yaml_mark_t mark_of(struct bytes text, size_t offset)
{
	yaml_mark_t mark = {0};

	for (size_t i = 0; i < offset && i < text.size; i++) {
		bool is_end =
			text.data[i] == '\n' ||
			(text.data[i] == '\r' && (i + 1 == text.size || text.data[i + 1] != '\n'));

		mark.line += is_end;
		mark.column = is_end ? 0 : mark.column + 1;
	}
	return mark;
}

/* A line, from 0, without its end and comment; of UTF-16 nothing. */
static struct bytes line_of(struct bytes text, size_t line)
{
	size_t at = 0, end;

	for (; line && at < text.size; at++)
		line -= text.data[at] == '\n';
	for (end = at; end < text.size && text.data[end] != '\n'; end++)
		if (text.data[end] == '#' && (end == at || text.data[end - 1] == ' '))
			break;
	return bytes_of(text.data + at, end - at);
}

static bool has_tab(struct bytes line)
{
	size_t at = 0;

	while (at < line.size && line.data[at] == ' ')
		at++;
	return at < line.size && line.data[at] == '\t';
}

/* What is there and cannot be seen.  A colon before a blank that is none ends no name, which shows
 * in the next line that is neither empty nor a comment. */
static const char *find_lookalike(struct bytes text, size_t line)
{
	const char *lookalike = lookalike_in(line_of(text, line));

	for (size_t back = 1; !lookalike && back <= line && back <= LOOK_BACK_LINES_MAX; back++) {
		struct bytes above = line_of(text, line - back);

		if (above.size && !bytes_equal(above, BYTES_LITERAL("\r")))
			return lookalike_in(above);
	}
	return lookalike;
}

static enum err refuse_syntax(const yaml_parser_t *parser, struct bytes text,
			      struct yaml_problem *problem)
{
	const char *what = parser->problem ? parser->problem : "unreadable";
	const char *mend =
		"check this line and the previous one for a missing colon, quote or bracket";
	const char *lookalike = find_lookalike(text, parser->problem_mark.line);
	char words[250];

	if (parser->error == YAML_MEMORY_ERROR)
		return fault(ERR_NOMEM, "a YAML text of %zu bytes", text.size);
	if (parser->error == YAML_READER_ERROR) {
		snprintf(words, sizeof(words), "not UTF-8 text: %.150s", what);
		return yaml_refuse(problem, mark_of(text, parser->problem_offset),
				   "save the file as UTF-8", words);
	}
	if (lookalike)
		mend = LOOKALIKE_MEND;
	else if (has_tab(line_of(text, parser->problem_mark.line)))
		mend = "indent with spaces, not tabs";
	else if (parser->context && strstr(parser->context, "alias"))
		mend = "quote the asterisk: \"*\"";
	snprintf(words, sizeof(words), "not valid YAML: %.150s%s%s", what,
		 lookalike ? "; this line or the previous one contains " : "",
		 lookalike ? lookalike : "");
	return yaml_refuse(problem, parser->problem_mark, mend, words);
}

/* --- what would take too long ----------------------------------------------------------------- */

/* Of UTF-16, too, whose letters here have a zero byte beside them. */
static enum err count_directives(struct bytes text, struct yaml_problem *problem)
{
	uint8_t before = '\n';
	size_t count = 0;

	for (size_t i = 0; i < text.size; i++) {
		count += text.data[i] == '%' && (before == '\n' || before == '\r');
		if (count > YAML_DIRECTIVES_MAX)
			return yaml_refuse(problem, mark_of(text, i),
					   "remove these YAML directives",
					   "more than 100 lines begin with %");
		if (text.data[i])
			before = text.data[i];
	}
	return ERR_OK;
}

struct counts {
	size_t depth;
	size_t anchors;
	size_t documents;
	size_t next_line;
};

static bool has_anchor(const yaml_event_t *event)
{
	return (event->type == YAML_SCALAR_EVENT && event->data.scalar.anchor) ||
	       (event->type == YAML_SEQUENCE_START_EVENT && event->data.sequence_start.anchor) ||
	       (event->type == YAML_MAPPING_START_EVENT && event->data.mapping_start.anchor);
}

static enum err count_event(const yaml_event_t *event, struct counts *counts,
			    struct yaml_problem *problem)
{
	bool begins =
		event->type == YAML_SEQUENCE_START_EVENT || event->type == YAML_MAPPING_START_EVENT;
	bool ends = event->type == YAML_SEQUENCE_END_EVENT || event->type == YAML_MAPPING_END_EVENT;

	counts->depth += begins;
	counts->depth -= ends;
	counts->anchors += has_anchor(event);
	if (event->type == YAML_DOCUMENT_START_EVENT)
		counts->documents++;
	else if (counts->documents == 2)
		counts->next_line = event->start_mark.line + 1;
	if (counts->depth > YAML_DEPTH_MAX)
		return yaml_refuse(problem, event->start_mark, "check for unintended brackets",
				   "lists or mappings are nested more than 64 levels deep");
	if (counts->anchors > YAML_ANCHORS_MAX)
		return yaml_refuse(problem, event->start_mark, "use fewer anchors",
				   "the file has more than 1000 anchors (&name)");
	return ERR_OK;
}

static enum err count_all(yaml_parser_t *parser, struct bytes text, struct counts *counts,
			  struct yaml_problem *problem)
{
	bool is_over = false;
	enum err e = ERR_OK;

	/* The first document counts; of a second one only its begin is looked at. */
	while (!e && !is_over) {
		yaml_event_t event;

		if (!yaml_parser_parse(parser, &event))
			return refuse_syntax(parser, text, problem);
		e = count_event(&event, counts, problem);
		is_over = event.type == YAML_STREAM_END_EVENT || counts->next_line;
		yaml_event_delete(&event);
	}
	return e;
}

/* --- all of it -------------------------------------------------------------------------------- */

static bool start_parser(yaml_parser_t *parser, struct bytes text)
{
	if (!yaml_parser_initialize(parser))
		return false;
	yaml_parser_set_input_string(parser, text.size ? text.data : (const uint8_t *)"",
				     text.size);
	return true;
}

static enum err look_first(struct bytes text, struct counts *counts, struct yaml_problem *problem)
{
	yaml_parser_t parser;
	enum err e;

	if (!start_parser(&parser, text))
		return fault(ERR_NOMEM, "a YAML parser");
	e = count_all(&parser, text, counts, problem);
	yaml_parser_delete(&parser);
	return e;
}

static enum err make_document(struct bytes text, yaml_document_t *document,
			      struct yaml_problem *problem)
{
	yaml_parser_t parser;
	enum err e = ERR_OK;

	if (!start_parser(&parser, text))
		return fault(ERR_NOMEM, "a YAML parser");
	if (!yaml_parser_load(&parser, document))
		e = refuse_syntax(&parser, text, problem);
	yaml_parser_delete(&parser);
	if (!e) {
		e = yaml_merge(document, problem);
		if (e)
			yaml_document_delete(document);
	}
	return e;
}

enum err yaml_text_load(struct bytes text, yaml_document_t *ret_document, size_t *ret_next_line,
			struct yaml_problem *ret_problem)
{
	struct counts counts = {0};
	enum err e = ERR_OK;

	*ret_problem = (struct yaml_problem){0};
	if (text.size > YAML_TEXT_BYTES_MAX)
		e = yaml_refuse(ret_problem, (yaml_mark_t){0}, "shorten the file",
				"the file is larger than 256 KiB");
	if (!e)
		e = count_directives(text, ret_problem);
	if (!e)
		e = look_first(text, &counts, ret_problem);
	if (!e)
		e = make_document(text, ret_document, ret_problem);
	if (!e)
		*ret_next_line = counts.next_line;
	return e;
}
