/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/get/get_request.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/slice.h"
#include "sync/core/object/label_selector.h"
#include "sync/twin/query/json_template.h"

/* kubectl's category "all". */
#define CATEGORY_ALL                                                                               \
	"pods,replicationcontrollers,services,daemonsets,deployments,replicasets,statefulsets,"    \
	"horizontalpodautoscalers,cronjobs,jobs"

static bool is_name(const char *text)
{
	return *text && strlen(text) <= GET_NAME_BYTES_MAX && !strchr(text, '/');
}

static int add_target(struct get_request *request, const struct invocation *call,
		      struct get_target target)
{
	if (!target.type.size)
		return verb_usage_error(call, "a resource type is empty.");
	if (target.name && !is_name(target.name))
		return verb_usage_error(call, "\"%s\" is not the name of an object.", target.name);
	if (request->target_count == GET_TARGETS_MAX)
		return verb_usage_error(call, "there are more than %d types and names.",
					GET_TARGETS_MAX);
	request->targets[request->target_count++] = target;
	return EXIT_OK;
}

/* TYPE[,TYPE...] [NAME...] */
static int add_types(struct get_request *request, const struct invocation *call, const char *list)
{
	struct bytes types = bytes_of_string(list);
	int status = EXIT_OK;

	do {
		struct bytes type = slice_cut(&types, ',');

		if (slice_is(type, "all"))
			status = add_types(request, call, CATEGORY_ALL);
		else if (!call->more_argument_count)
			status = add_target(request, call, (struct get_target){type, NULL});
		else
			for (size_t i = 0; !status && i < call->more_argument_count; i++)
				status = add_target(
					request, call,
					(struct get_target){type, call->more_arguments[i]});
	} while (!status && types.size);
	return status;
}

/* TYPE/NAME */
static int add_pair(struct get_request *request, const struct invocation *call, const char *word)
{
	const char *slash = strchr(word, '/');

	if (!slash)
		return verb_usage_error(call,
					"\"%s\" must have the form TYPE/NAME, like the first "
					"argument.",
					word);
	return add_target(request, call,
			  (struct get_target){bytes_of(word, (size_t)(slash - word)), slash + 1});
}

static int read_targets(struct get_request *request, const struct invocation *call)
{
	int status;

	if (!strchr(call->argument, '/'))
		return add_types(request, call, call->argument);
	status = add_pair(request, call, call->argument);
	for (size_t i = 0; !status && i < call->more_argument_count; i++)
		status = add_pair(request, call, call->more_arguments[i]);
	return status;
}

static int read_selectors(struct get_request *request, const struct invocation *call)
{
	const char *labels = invocation_text(call, "--selector");
	const char *fields = invocation_text(call, "--field-selector");
	const char *problem;

	if (request->namespace && !is_name(request->namespace))
		return verb_usage_error(call, "\"%s\" is not the name of a namespace.",
					request->namespace);
	if (labels && !(request->labels = label_selector_parse(labels, &problem)))
		return verb_usage_error(call, "--selector \"%s\" is invalid: %s.", labels, problem);
	if (fields && !field_selector_parse(&request->fields, fields, &problem))
		return verb_usage_error(
			call,
			"--field-selector is invalid at \"%s\": expected PATH=VALUE "
			"or PATH!=VALUE, at most %d times.",
			problem, FIELD_SELECTOR_TERMS_MAX);
	if (request->sites && !*request->sites)
		return verb_usage_error(call, "--sites is empty. Specify names or a selector.");
	if (request->sites && strpbrk(request->sites, "=!(<>") &&
	    !(request->site_selector = label_selector_parse(request->sites, &problem)))
		return verb_usage_error(call, "--sites \"%s\" is invalid: %s.", request->sites,
					problem);
	return EXIT_OK;
}

static int read_format(struct get_request *request, const struct invocation *call, const char *text)
{
	static const struct {
		const char *name;
		enum get_format format;
	} formats[] = {{"table", GET_TABLE}, {"text", GET_TABLE}, {"wide", GET_WIDE},
		       {"json", GET_JSON},   {"yaml", GET_YAML},  {"name", GET_NAME}};
	struct bytes argument = bytes_of_string(text);
	const char *rest;

	for (size_t i = 0; i < sizeof(formats) / sizeof(*formats); i++) {
		request->format = formats[i].format;
		if (!strcmp(text, formats[i].name))
			return EXIT_OK;
	}
	if (slice_skip(&argument, "custom-columns=")) {
		request->format = GET_COLUMNS;
		if (columns_add_custom(&request->custom_columns, (const char *)argument.data,
				       &rest))
			return EXIT_OK;
		return verb_usage_error(call,
					"the custom columns are invalid at \"%s\": expected "
					"TITLE:PATH, at most %d times.",
					rest, COLUMNS_MAX);
	}
	if (slice_skip(&argument, "jsonpath=") && argument.size) {
		request->format = GET_JSONPATH;
		request->template = json_template_parse((const char *)argument.data, &rest);
		if (request->template)
			return EXIT_OK;
		return verb_usage_error(call, "the JSONPath template is invalid at \"%s\".", rest);
	}
	return verb_usage_error(call,
				"--output must be table, wide, json, yaml, name, "
				"custom-columns=COLUMNS or jsonpath=TEMPLATE, not \"%s\".",
				text);
}

int get_request_init(struct get_request *request, const struct invocation *call)
{
	const char *format = invocation_text(call, "--output");
	int status;

	*request = (struct get_request){
		.namespace = invocation_text(call, "--namespace"),
		.sites = invocation_text(call, "--sites"),
		.is_not_ready = invocation_has(call, "--not-ready"),
		.has_headers = !invocation_has(call, "--no-headers"),
		.shows_labels = invocation_has(call, "--show-labels"),
		.shows_secrets = invocation_has(call, "--show-secrets"),
		.shows_managed_fields = invocation_has(call, "--show-managed-fields"),
		.ignores_not_found = invocation_has(call, "--ignore-not-found"),
		.allows_partial = invocation_has(call, "--allow-partial"),
	};
	if (invocation_has(call, "--all-namespaces"))
		request->namespace = NULL;
	else if (!request->namespace)
		request->namespace = "default";
	status = read_targets(request, call);
	if (!status)
		status = read_selectors(request, call);
	return status || !format ? status : read_format(request, call, format);
}

void get_request_fini(struct get_request *request)
{
	json_decref(request->labels);
	json_decref(request->site_selector);
	field_selector_fini(&request->fields);
	columns_fini(&request->custom_columns);
	json_template_free(request->template);
}
