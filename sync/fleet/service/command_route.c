/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/command_route.h"

#include "shim/app/status/html.h"

#include <stdio.h>

#define PLACEMENTS COMMAND_ROOT "/placements"
#define COMMAND_PARAMETERS_MAX 3

/* `replaced` shows the values of sites.  It uses POST, so that a role that may get all resources
 * does not include it, and so that an audit log of changes does. */
static const struct command_route {
	const char *subresource;
	const char *command;
	const char *implied_flag;
	bool is_post;
	bool needs_site;
	const char *flags[COMMAND_PARAMETERS_MAX]; /* only the first has a value */
} routes[] = {
	{"replaced", "fleet status", "--replaced", true, true, {"--site"}},
	{"status", "fleet status", NULL, false, false, {"--site"}},
	{"approve", "fleet approve", NULL, true, false, {"--revision", "--now", "--skip-away"}},
	{"reset", "fleet reset", NULL, true, true, {"--site", "--skip-hooks"}},
	{0},
};

static void add_flag(struct invocation *call, const char *name, const char *value)
{
	call->flags[call->flag_count++] = (struct given_flag){.name = name, .value = value};
}

static bool parse_parameter(const struct command_route *route, const char **query,
			    struct command_request *request)
{
	char name[PARAMETER_BYTES], value[PARAMETER_BYTES];

	if (!query_next(query, name, value))
		return false;
	for (size_t i = 0; i < COMMAND_PARAMETERS_MAX && route->flags[i]; i++) {
		if (strcmp(name, route->flags[i] + strlen("--")) != 0 ||
		    invocation_has(&request->call, route->flags[i]))
			continue;
		if (!i)
			memcpy(request->value, value, strlen(value) + 1);
		add_flag(&request->call, route->flags[i], i ? NULL : request->value);
		return !i || !strcmp(value, "true");
	}
	return false;
}

static bool parse_query(const struct command_route *route, const char *query,
			struct command_request *request)
{
	struct invocation *call = &request->call;

	call->command = route->command;
	if (route->implied_flag)
		add_flag(call, route->implied_flag, NULL);
	while (query && *query)
		if (!parse_parameter(route, &query, request))
			return false;
	return (!route->needs_site || invocation_has(call, "--site")) &&
	       !(invocation_has(call, "--now") && invocation_has(call, "--skip-away"));
}

bool command_route_parse(bool is_post, struct bytes target, struct command_request *request)
{
	char text[COMMAND_TARGET_BYTES], *query = text, *rest;

	*request = (struct command_request){.call.command = "fleet status"};
	/* With a field selector, the right to list one Placement would be sufficient. */
	if (bytes_equal(target, BYTES_LITERAL(PLACEMENTS)))
		return !is_post;
	if (target.size >= sizeof(text))
		return false;
	snprintf(text, sizeof(text), "%.*s", (int)target.size, (const char *)target.data);
	strsep(&query, "?");
	if (!query_decode(text, strlen(text), false, request->path) ||
	    strncmp(request->path, PLACEMENTS "/", strlen(PLACEMENTS "/")) != 0)
		return false;
	rest = request->path + strlen(PLACEMENTS "/");
	request->call.argument = strsep(&rest, "/");
	for (const struct command_route *route = routes; rest && route->command; route++)
		if (!strcmp(rest, route->subresource) && is_post == route->is_post)
			return request->call.argument[0] && parse_query(route, query, request);
	return false;
}

static void format_named(const struct command_route *route, const struct invocation *call,
			 struct html *url)
{
	char separator = '?';

	html_raw(url, "/");
	html_url_part(url, call->argument);
	html_format(url, "/%s", route->subresource);
	for (size_t i = 0; i < COMMAND_PARAMETERS_MAX && route->flags[i]; i++) {
		if (!invocation_has(call, route->flags[i]))
			continue;
		html_format(url, "%c%s=", separator, route->flags[i] + strlen("--"));
		html_url_part(url, i ? "true" : invocation_text(call, route->flags[i]));
		separator = '&';
	}
}

bool command_route_format(const struct invocation *call, char target[COMMAND_TARGET_BYTES],
			  bool *ret_is_post)
{
	struct html url = {.buffer = BUFFER_INIT(COMMAND_TARGET_BYTES - 1)};
	const struct command_route *route = routes;
	struct command_request request;

	while (route->command &&
	       (strcmp(route->command, call->command) != 0 ||
		(route->implied_flag && !invocation_has(call, route->implied_flag))))
		route++;
	if (!route->command)
		return false;
	html_raw(&url, PLACEMENTS);
	if (call->argument)
		format_named(route, call, &url);
	snprintf(target, COMMAND_TARGET_BYTES, "%.*s", (int)url.buffer.size,
		 (const char *)buffer_bytes(&url.buffer).data);
	buffer_fini(&url.buffer);
	*ret_is_post = route->is_post;
	return !url.has_failed &&
	       command_route_parse(route->is_post, bytes_of_string(target), &request);
}

/* Only subresources are listed, so `kubectl get placements` stays unambiguous, and tools that list
 * all resources leave this API alone. */
json_t *command_route_discovery(void)
{
	json_t *list = json_array();

	for (const struct command_route *route = routes; route->command; route++)
		json_array_append_new(list, json_pack("{ss+ ss sb ss s[s]}", "name", "placements/",
						      route->subresource, "singularName", "",
						      "namespaced", false, "kind", "CommandResult",
						      "verbs", route->is_post ? "create" : "get"));
	return json_pack("{ss ss ss so}", "apiVersion", "v1", "kind", "APIResourceList",
			 "groupVersion", COMMAND_GROUP "/" COMMAND_VERSION, "resources", list);
}
