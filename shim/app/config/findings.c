/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/config/findings.h"

#include "shim/base/plain.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const level_words[] = {
	[FINDING_OK] = "ok",	       [FINDING_NOTE] = "note",	  [FINDING_UNKNOWN] = "unknown",
	[FINDING_WARNING] = "warning", [FINDING_WRONG] = "wrong",
};

void findings_fini(struct findings *findings)
{
	for (size_t i = 0; i < findings->count; i++) {
		struct finding *finding = &findings->list[i];

		free((char *)finding->where);
		free((char *)finding->subject);
		free((char *)finding->text);
		free((char *)finding->mend);
		free((char *)finding->alert);
	}
	free(findings->list);
	*findings = (struct findings){0};
}

static const char *copy_of(const char *text)
{
	return text ? strdup(text) : NULL;
}

void findings_add(struct findings *findings, const struct finding *finding)
{
	struct finding *list;

	findings->warning_count += finding->level == FINDING_WARNING;
	findings->wrong_count += finding->level == FINDING_WRONG;
	if (findings->count == FINDINGS_MAX)
		return;
	list = reallocarray(findings->list, findings->count + 1, sizeof(*list));
	if (!list)
		return;
	findings->list = list;
	list[findings->count++] = (struct finding){
		.level = finding->level,
		.where = copy_of(finding->where),
		.subject = copy_of(finding->subject),
		.text = copy_of(finding->text),
		.mend = copy_of(finding->mend),
		.alert = copy_of(finding->alert),
		.grace_s = finding->grace_s,
		.is_urgent = finding->is_urgent,
		.is_cause = finding->is_cause,
	};
}

void findings_say(struct findings *findings, enum finding_level level, const char *subject,
		  const char *mend, const char *format, ...)
{
	char text[1024];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	findings_add(
		findings,
		&(struct finding){.level = level, .subject = subject, .text = text, .mend = mend});
}

void findings_report(struct findings *findings, const struct finding *kind, const char *format, ...)
{
	struct finding finding = *kind;
	char text[1024];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	finding.text = text;
	findings_add(findings, &finding);
}

char *findings_command(const char *before, const char *path, const char *after)
{
	char *word = plain_word(path), *command = NULL;

	if (!word || asprintf(&command, "%s%s%s", before, word, after) < 0)
		command = NULL;
	free(word);
	return command;
}

/* The JSON output keeps the released subject, because programs match it. */
static const char *subject_label(const char *subject)
{
	if (!subject)
		return "";
	return strcmp(subject, "data folder") ? subject : "data directory";
}

void finding_line(const struct finding *finding, char *line, size_t line_bytes)
{
	snprintf(line, line_bytes, "%s%s%s%s%s%s%s", finding->where ? finding->where : "",
		 finding->where ? ": " : "", subject_label(finding->subject),
		 finding->subject ? ": " : "", finding->text ? finding->text : "out of memory",
		 finding->mend ? "; " : "", finding->mend ? finding->mend : "");
}

void findings_print(const struct findings *findings, FILE *to, const char *before)
{
	char line[8192];

	for (size_t i = 0; i < findings->count; i++) {
		finding_line(&findings->list[i], line, sizeof(line));
		plain_line(to, "%s%s%s", before,
			   findings->list[i].level == FINDING_WARNING ? "warning: " : "", line);
	}
}

static void out_text(struct out *out, const char *name, const char *text)
{
	if (text)
		out_bytes(out, name, bytes_of_string(text));
}

void findings_out(const struct findings *findings, const char *name, struct out *out)
{
	out_begin_list(out, name);
	for (size_t i = 0; i < findings->count; i++) {
		const struct finding *finding = &findings->list[i];

		out_begin(out, NULL);
		out_text(out, "level", level_words[finding->level]);
		out_text(out, "where", finding->where);
		out_text(out, "subject", finding->subject);
		out_text(out, "text", finding->text);
		out_text(out, "mend", finding->mend);
		out_text(out, "alert", finding->alert);
		out_end(out);
	}
	out_end(out);
}
