/* SPDX-License-Identifier: Apache-2.0 */
/* get_output.h - prints the objects of `kedge get` to stdout, one at a time, in the chosen format.
 *
 * Ownership: get_output_init() .. get_output_fini(), which prints what is still buffered.
 * Errors: false if there is no memory, or if the text of one object exceeds a limit. */
#ifndef SYNC_TWIN_GET_GET_OUTPUT_H
#define SYNC_TWIN_GET_GET_OUTPUT_H

#include "shim/output/text_table.h"
#include "sync/twin/get/get_resources.h"

#define GET_OBJECT_TEXT_BYTES_MAX (64 * 1024 * 1024)

struct get_output {
	const struct get_request *request;
	int64_t now_s;
	bool names_kinds; /* There are several resources, so tables show TYPE/NAME. */
	bool has_printed;
	struct object_health health; /* With --not-ready, the caller sets it for each object. */
	/* The current resource. */
	const struct get_resource *resource;
	struct table_columns columns; /* those after NAME */
	struct text_table table;
	bool has_rows;
	struct buffer text;
	struct buffer escaped;
};

void get_output_init(struct get_output *output, const struct get_request *request,
		     const struct get_resources *resources, int64_t now_s);
void get_output_fini(struct get_output *output);

/* Starts a new table, unless the resource is the same as before. */
bool get_output_begin(struct get_output *output, const struct get_resource *resource);
bool get_output_add(struct get_output *output, const struct get_site *site, json_t *object);

#endif
