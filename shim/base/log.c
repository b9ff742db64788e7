/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/log.h"

#include "shim/base/limits.h"
#include "shim/base/log_writer.h"
#include "shim/base/plain.h"
#include "shim/base/time_text.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

static atomic_int least_level = LOG_INFO;
static bool console_form; /* set once by log_configure() before there are threads */

static const char *const level_words[] = {"debug", "info", "warn", "error"};

struct line {
	char *text; /* LOG_LINE_BYTES_MAX */
	size_t size;
};

/* Adds all or nothing; false: the line is full. */
__attribute__((format(printf, 2, 3))) static bool line_add(struct line *line, const char *format,
							   ...)
{
	size_t room = LOG_LINE_BYTES_MAX - 2 - line->size; /* keeps "}\n" possible */
	va_list args;
	int length;

	va_start(args, format);
	length = vsnprintf(line->text + line->size, room, format, args);
	va_end(args);
	if (length < 0 || (size_t)length >= room)
		return false;
	line->size += (size_t)length;
	return true;
}

/* A long text gets half of what is left, so that others find room behind it. */
static bool line_add_text(struct line *line, enum plain_form form, struct bytes text)
{
	size_t room = (LOG_LINE_BYTES_MAX - line->size) / 2;

	line->size += plain_copy(line->text + line->size, room, form, &text);
	return !text.size || line_add(line, "...");
}

static bool line_add_quoted(struct line *line, struct bytes text)
{
	return line_add(line, "\"") && line_add_text(line, PLAIN_STRING, text) &&
	       line_add(line, "\"");
}

static struct bytes bytes_or_none(const char *text)
{
	return text ? bytes_of_string(text) : bytes_of(NULL, 0);
}

static bool line_add_value(struct line *line, const struct log_field *field)
{
	switch (field->kind) {
	case LOG_FIELD_STRING:
		return line_add_quoted(line, bytes_or_none(field->as.string));
	case LOG_FIELD_BYTES:
		return line_add_quoted(line, field->as.bytes);
	case LOG_FIELD_INT:
		return line_add(line, "%lld", (long long)field->as.number);
	}
	return false;
}

/* A field that does not fit is left out whole: what is there stays JSON. */
static void line_add_field(struct line *line, const char *before, const struct log_field *field)
{
	size_t size = line->size;

	if (!line_add(line, "%s\"%s\":", before, field->name) || !line_add_value(line, field))
		line->size = size;
}

static void line_add_time(struct line *line)
{
	struct timespec now;
	char text[TIME_TEXT_BYTES];

	clock_gettime(CLOCK_REALTIME, &now);
	time_format(now.tv_sec, (int)(now.tv_nsec / 1000), text);
	line_add(line, "%s", text);
}

/* etcd's caller is the last folder and the file: "store/writer.c:120". */
static const char *short_place(const char *file)
{
	const char *slash = strrchr(file, '/');

	while (slash && slash > file && slash[-1] != '/')
		slash--;
	return slash && slash > file ? slash : file;
}

/* What is common to both forms from the first field on. */
static size_t wait_queue_end(struct line *line, bool is_first, const struct log_field *fields)
{
	for (const struct log_field *field = fields; field->name; field++)
		line_add_field(line, is_first && field == fields ? "" : ",", field);
	line->text[line->size++] = '}';
	line->text[line->size++] = '\n';
	return line->size;
}

static void line_begin_json(struct line *line, enum log_level level)
{
	line_add(line, "{\"level\":\"%s\",\"ts\":\"", level_words[level]);
	line_add_time(line);
}

size_t log_format(char text[LOG_LINE_BYTES_MAX], enum log_level level, const char *file,
		  int line_number, const char *message, const struct log_field *fields)
{
	struct line line = {.text = text};

	if (console_form) {
		line_add_time(&line);
		line_add(&line, "\t%s\t%s:%d\t", level_words[level], short_place(file),
			 line_number);
		line_add_text(&line, PLAIN_TEXT, bytes_of_string(message));
		line_add(&line, "\t{");
	} else {
		line_begin_json(&line, level);
		line_add(&line, "\",\"caller\":\"%s:%d\",\"msg\":", short_place(file), line_number);
		line_add_quoted(&line, bytes_of_string(message));
	}
	return wait_queue_end(&line, console_form, fields);
}

size_t log_format_json(char text[LOG_LINE_BYTES_MAX], enum log_level level, const char *caller,
		       const char *message, const struct log_field *fields)
{
	struct line line = {.text = text};

	line_begin_json(&line, level);
	line_add(&line, "\",\"caller\":\"%s\",\"msg\":", caller);
	line_add_quoted(&line, bytes_of_string(message));
	return wait_queue_end(&line, false, fields);
}

void log_line(enum log_level level, const char *file, int line, const char *message,
	      const struct log_field *fields)
{
	char text[LOG_LINE_BYTES_MAX];

	if ((int)level >= atomic_load_explicit(&least_level, memory_order_relaxed))
		log_writer_put(text, log_format(text, level, file, line, message, fields));
}

void log_configure(enum log_level least, bool console)
{
	log_set_level(least);
	console_form = console;
}

void log_set_level(enum log_level least)
{
	atomic_store_explicit(&least_level, (int)least, memory_order_relaxed);
}

bool log_level_parse(const char *word, enum log_level *ret_level)
{
	for (size_t i = 0; i < sizeof level_words / sizeof *level_words; i++) {
		if (!strcasecmp(word, level_words[i])) {
			*ret_level = (enum log_level)i;
			return true;
		}
	}
	if (!strcasecmp(word, "dpanic") || !strcasecmp(word, "panic") ||
	    !strcasecmp(word, "fatal")) {
		*ret_level = LOG_ERROR;
		return true;
	}
	return false;
}
