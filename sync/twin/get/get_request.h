/* SPDX-License-Identifier: Apache-2.0 */
/* get_request.h - what the command line of `kedge get` asks for, checked before it connects.
 *
 * Ownership: texts point into the command line.  Call get_request_fini() also after a failure. */
#ifndef SYNC_TWIN_GET_GET_REQUEST_H
#define SYNC_TWIN_GET_GET_REQUEST_H

#include "shim/app/cli/invocation.h"
#include "sync/twin/query/columns.h"
#include "sync/twin/query/field_selector.h"

#define GET_TARGETS_MAX 128
#define GET_NAME_BYTES_MAX 253 /* a DNS subdomain, the longest name in Kubernetes */

enum get_format { GET_TABLE, GET_WIDE, GET_COLUMNS, GET_JSON, GET_YAML, GET_NAME, GET_JSONPATH };

struct get_target {
	struct bytes type; /* as typed */
	const char *name;  /* NULL: all objects */
};

struct get_request {
	struct get_target targets[GET_TARGETS_MAX];
	size_t target_count;
	const char *namespace; /* NULL: all namespaces */
	json_t *labels;	       /* a label selector, or NULL */
	struct field_selector fields;
	bool is_not_ready;
	const char *sites;     /* as typed; NULL: all sites */
	json_t *site_selector; /* NULL: `sites` is a list of names */
	enum get_format format;
	struct table_columns custom_columns;
	struct json_template *template;
	bool has_headers;
	bool shows_labels;
	bool shows_secrets;
	bool shows_managed_fields;
	bool ignores_not_found;
	bool allows_partial;
};

/* Returns an exit status; errors go to stderr. */
int get_request_init(struct get_request *request, const struct invocation *call);
void get_request_fini(struct get_request *request);

#endif
