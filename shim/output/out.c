/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/output/out.h"

#include "shim/base/plain.h"
#include "shim/base/time_text.h"
#include "shim/base/utf8.h"
#include "shim/output/print.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

static void init(struct out *out, json_t *answer, bool is_compact)
{
	*out = (struct out){.open = {answer}, .depth = 1, .is_compact = is_compact};
	if (!answer)
		out->err = fault(ERR_NOMEM, "an answer");
}

void out_init(struct out *out)
{
	init(out, json_object(), false);
}

void out_init_compact(struct out *out, json_t *answer)
{
	init(out, answer, true);
}

void out_fini(struct out *out)
{
	json_decref(out->open[0]);
	*out = (struct out){.depth = 0};
}

/* --- putting together ------------------------------------------------------------------------- */

void out_json(struct out *out, const char *name, json_t *value)
{
	json_t *into = out->open[out->depth - 1];
	int failed;

	if (out->err) {
		json_decref(value);
		return;
	}
	assert(!name == json_is_array(into));
	failed = name ? json_object_set_new(into, name, value) : json_array_append_new(into, value);
	if (failed)
		out->err = fault(ERR_NOMEM, "an answer of %zu bytes", out->bytes);
}

static void begin(struct out *out, const char *name, json_t *value)
{
	assert(out->depth < OUT_DEPTH_MAX);
	out_json(out, name, value);
	/* After an error nothing is added any more; what is open only has to be counted. */
	out->open[out->depth++] = out->err ? NULL : value;
}

void out_begin(struct out *out, const char *name)
{
	begin(out, name, json_object());
}

void out_begin_list(struct out *out, const char *name)
{
	begin(out, name, json_array());
}

void out_end(struct out *out)
{
	assert(out->depth > 1);
	out->depth--;
}

/* --- values ----------------------------------------------------------------------------------- */

static json_t *escaped_text(struct bytes text)
{
	struct buffer buffer = BUFFER_INIT(4 * text.size + 1);
	json_t *value = NULL;

	if (plain_append(&buffer, PLAIN_TEXT, text))
		value = json_stringn((const char *)buffer_bytes(&buffer).data, buffer.size);
	buffer_fini(&buffer);
	return value;
}

json_t *out_json_text(struct bytes text)
{
	return utf8_is_valid(text)
		       ? json_stringn(text.size ? (const char *)text.data : "", text.size)
		       : escaped_text(text);
}

void out_bytes(struct out *out, const char *name, struct bytes text)
{
	if (out->err)
		return;
	out->bytes += text.size;
	if (out->bytes > OUT_BYTES_MAX) {
		out->err = ERR_REQUEST_TOO_LARGE;
		return;
	}
	out_json(out, name, out_json_text(text));
}

void out_format(struct out *out, const char *name, const char *format, ...)
{
	char *text = NULL;
	va_list args;
	int size;

	va_start(args, format);
	size = vasprintf(&text, format, args);
	va_end(args);
	if (size < 0) {
		out->err = fault(ERR_NOMEM, "a text");
		return;
	}
	out_bytes(out, name, bytes_of(text, (size_t)size));
	free(text);
}

void out_number(struct out *out, const char *name, int64_t number)
{
	out_json(out, name, json_integer(number));
}

void out_truth(struct out *out, const char *name, bool truth)
{
	out_json(out, name, json_boolean(truth));
}

void out_time(struct out *out, const char *name, int64_t wall_ms)
{
	char text[TIME_TEXT_BYTES];

	if (wall_ms && time_format(wall_ms / 1000, TIME_NO_FRACTION, text))
		out_bytes(out, name, bytes_of_string(text));
}

/* --- printing --------------------------------------------------------------------------------- */

static int append(const char *text, size_t size, void *context)
{
	return plain_append(context, PLAIN_JSON, bytes_of(text, size)) ? 0 : -1;
}

static bool put_json(const json_t *value, size_t layout, struct buffer *buffer)
{
	bool ok;

	if (!json_is_array(value))
		return !json_dump_callback(value, append, buffer, layout | JSON_REAL_PRECISION(15));
	ok = buffer_append(buffer, BYTES_LITERAL("["));
	for (size_t i = 0; ok && i < json_array_size(value); i++)
		ok = (!i || buffer_append(buffer, BYTES_LITERAL(",\n "))) &&
		     put_json(json_array_get(value, i), layout, buffer);
	return ok && buffer_append(buffer, BYTES_LITERAL("]"));
}

enum err out_print(const struct out *out, enum out_form form, struct buffer *buffer)
{
	bool ok;

	if (out->err)
		return out->err;
	assert(out->depth == 1 && (form == OUT_JSON || !out->is_compact));
	if (form == OUT_TEXT)
		ok = print_text(out->open[0], buffer);
	else
		ok = put_json(out->open[0], out->is_compact ? JSON_COMPACT : JSON_INDENT(2),
			      buffer) &&
		     buffer_append(buffer, BYTES_LITERAL("\n"));
	return ok ? ERR_OK : fault(ERR_NOMEM, "an answer of %zu bytes", out->bytes);
}
