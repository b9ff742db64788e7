/* SPDX-License-Identifier: Apache-2.0 */
/* The small parsers of settings, addresses, requests and a machine's files (see parsers.h).
 *
 * Invariants: an accepted value is unchanged after it has been printed and parsed again, and has
 * the form on which its users rely.  Each function states the rest. */
#include "tests/fuzz/parsers.h"

#include "deploy/machine/doctor/public_text.h"
#include "deploy/machine/system/k3s_guard.h"
#include "deploy/machine/system/k3s_settings.h"
#include "deploy/machine/upgrade/versions.h"
#include "shim/app/runtime/pod_socket.h"
#include "shim/app/serve/answers.h"
#include "shim/app/status/page_request.h"
#include "shim/app/status/site_filter.h"
#include "shim/base/pasted.h"
#include "shim/base/plain.h"
#include "shim/base/problem_list.h"
#include "shim/base/slice.h"
#include "shim/pair/promotion/presence.h"
#include "sync/core/rules/hub_limit.h"
#include "sync/core/rules/internal.h"
#include "sync/enrol/address_book.h"
#include "sync/enrol/join_failure.h"
#include "sync/enrol/machine_name.h"
#include "sync/fleet/records/window.h"
#include "sync/fleet/service/command_route.h"
#include "sync/fleet/service/site_requests.h"
#include "sync/fleet/service/zone_file.h"
#include "sync/kube/service_ranges.h"
#include "sync/twin/access/settings.h"

#include <sys/stat.h>

/* The public function around the URL's parser reads the machine's files and runs dpkg. */
#define setup_fail fail_quietly
#include "deploy/machine/setup/upgrade_consent.c" /* NOLINT(bugprone-suspicious-include) */

/* The public function around the parser of routes reads the machine's addresses. */
static char *route_table;
#define fopen(path, mode) fmemopen(route_table, strlen(route_table), "r")
#include "deploy/machine/system/k3s_address.c" /* NOLINT(bugprone-suspicious-include) */
#undef fopen

#define NOW_MS INT64_C(1806192000000) /* one hour before the clocks change in Europe */
#define WORDS_MAX 16

static char root[FUZZ_PATH_BYTES];

bool fail_quietly(const char *format, ...)
{
	(void)format;
	return false;
}

static const char *in_root(const char *name)
{
	static char path[2 * FUZZ_PATH_BYTES];

	snprintf(path, sizeof(path), "%s/%s", root, name);
	return path;
}

static void remove_root(void)
{
	fuzz_folder_remove(root);
}

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	static const char *const directories[] = {"sync", "etc", "etc/systemd",
						  "etc/systemd/system"};

	(void)arg_count, (void)args;
	fuzz_quiet();
	fuzz_folder_make(root);
	atexit(remove_root);
	for (size_t i = 0; i < sizeof(directories) / sizeof(*directories); i++)
		fuzz_must(!mkdir(in_root(directories[i]), 0700));
	return 0;
}

/* --- maintenance windows ---------------------------------------------------------------------- */

static bool offset_in_zone(void *context, const char *zone, int64_t time_ms, int *ret_seconds)
{
	*ret_seconds = zone_file_offset(context, time_ms / 1000);
	return !strcmp(zone, "Europe/Berlin");
}

/* A window keeps its state until the announced time, and a closed one opens then. */
static void check_window(char *text)
{
	struct zone_file berlin = {.has_rule = true,
				   .standard_offset = 3600,
				   .daylight_offset = 7200,
				   .daylight_start = {3, 5, 0, 7200},
				   .daylight_end = {10, 5, 0, 10800}};
	const struct time_zones zones = {&berlin, offset_in_zone};
	const struct window_verdict now = window_judge(text, &zones, NOW_MS);

	fuzz_must((now.state == WINDOW_INVALID) == (now.problem != NULL));
	if (now.state == WINDOW_INVALID || now.state == WINDOW_FROZEN)
		return;
	fuzz_must(now.until_ms > NOW_MS);
	fuzz_must(window_judge(text, &zones, now.until_ms - 1).state == now.state);
	if (now.state == WINDOW_OPEN)
		return;
	fuzz_must(window_judge(text, &zones, now.until_ms).state == WINDOW_OPEN);
	fuzz_must(!window_count_between(text, &zones, NOW_MS, now.until_ms, 1));
}

static void check_zone(struct bytes contents)
{
	struct zone_file file;
	const struct time_zones zones = {&file, offset_in_zone};

	if (zone_file_parse(contents, &file))
		fuzz_must(window_judge("Sun 2:00-4:00 Europe/Berlin", &zones, NOW_MS).until_ms >
			  NOW_MS);
}

/* --- requests --------------------------------------------------------------------------------- */

/* A GET changes nothing, and shows no values of a site. */
static void check_command(struct bytes target)
{
	const bool is_post = slice_skip(&target, "POST ");
	struct command_request request, again;
	char printed[COMMAND_TARGET_BYTES];
	bool needs_post;

	if (!command_route_parse(is_post, target, &request))
		return;
	fuzz_must(is_post || (!strcmp(request.call.command, "fleet status") &&
			      !invocation_has(&request.call, "--replaced")));
	fuzz_must(command_route_format(&request.call, printed, &needs_post));
	fuzz_must(needs_post == is_post);
	fuzz_must(command_route_parse(is_post, bytes_of_string(printed), &again));
	fuzz_must(!strcmp(request.path, again.path) && !strcmp(request.value, again.value));
	fuzz_must(request.call.flag_count == again.call.flag_count);
}

/* The twin gets the same request, without the path that names the site. */
static void check_twin_head(struct bytes head)
{
	struct buffer forwarded = BUFFER_INIT(2 * head.size);
	struct twin_request request;
	size_t removed;

	if (!twin_route_parse(head, &request))
		return;
	removed = strlen(TWIN_SITES TWIN_PROXY) + strlen(request.site);
	fuzz_must(!memcmp(head.data + request.method.size + strlen(" " TWIN_SITES), request.site,
			  strlen(request.site)));
	fuzz_must(twin_route_format(&request, &forwarded));
	if (!request.is_upgrade)
		forwarded.size -= strlen("Connection: close\r\n");
	fuzz_must(forwarded.size + removed - head.size <= strlen("/"));
	buffer_fini(&forwarded);
}

/* The first request is for the site, or is refused. */
static void check_site_requests(struct bytes input)
{
	struct buffer out = BUFFER_INIT(16 * input.size + 256);
	struct site_requests requests;
	struct bytes rest;

	fuzz_must(site_requests_init(&requests, "rome" TWIN_DOMAIN));
	fuzz_must(site_requests_rewrite(&requests, input, &out));
	rest = buffer_bytes(&out);
	if (rest.size && !slice_is(rest, SITE_MALFORMED)) {
		(void)slice_cut(&rest, ' ');
		fuzz_must(slice_skip(&rest, TWIN_SITES "rome" TWIN_PROXY));
	}
	site_requests_fini(&requests);
	buffer_fini(&out);
}

static bool declares(const struct request_type *type, const char *entry)
{
	return list_contains(type->takes, entry);
}

/* A request has only what its type declares. */
static void check_control(char *line)
{
	char *words[WORDS_MAX], problem[PROBLEM_BYTES];
	struct control_request request = {0};
	struct access_request access;
	const char *site;
	int count = 0;

	while (line && count < WORDS_MAX)
		words[count++] = strsep(&line, " ");
	if (pod_socket_parse(words, count, &site, &access))
		fuzz_must(site == words[1] + strlen("site=") && access.verb <= ACCESS_VERB_UNKNOWN);
	if (!request_parse(request_types, words, count, &request, problem))
		return;
	fuzz_must(!request.is_forced || declares(request.type, "--force"));
	fuzz_must(!request.is_dry_run || declares(request.type, "--dry-run"));
	fuzz_must(declares(request.type, "[ARG]") ||
		  declares(request.type, "ARG") == (request.argument != NULL));
}

/* More facts about a site never make it drop out of a filtered list. */
static void check_page(char *url)
{
	struct site_summary site = {.name = "berlin", .state = "connected"};
	struct page_request request = {0};
	bool matched;

	if (!page_request_read_path(&request, strsep(&url, "?")) ||
	    !page_request_read_query(&request, url ? url : ""))
		return;
	fuzz_must(!strpbrk(request.site, "/.<\"") && request.offset < INT32_MAX);
	matched = site_filter_matches(request.filter, &site);
	site.labels = json_pack("{ss}", "region", "east");
	fuzz_must(site_filter_matches(request.filter, &site) || !matched);
	json_decref(site.labels);
}

/* --- addresses and names ---------------------------------------------------------------------- */

static void check_address(char *text)
{
	struct api_server server, again;
	struct sockaddr_storage address;
	char url[2 * HOST_PORT_BYTES];

	if (presence_parse_virtual_ip(text, &address))
		fuzz_must(address.ss_family == AF_INET || address.ss_family == AF_INET6);
	if (!api_server_parse(text, &server))
		return;
	snprintf(url, sizeof(url), "https://%s", server.host_port);
	fuzz_must(api_server_parse(url, &again) && !strcmp(server.ip, again.ip));
}

static void check_hubs(struct bytes text)
{
	char printed[ADDRESS_LIST_TEXT_BYTES];
	struct address_list list, again;

	if (!address_list_parse(&list, text, LINK_HUBS_MAX))
		fuzz_must(!list.count);
	text = bytes_of_string(address_list_print(&list, printed));
	fuzz_must(!plain_acts(text) && address_list_parse(&again, text, LINK_HUBS_MAX));
	fuzz_must(address_list_is_same(&list, &again));
}

/* No file makes a site forget the address with which it has joined. */
static void check_address_book(struct bytes text)
{
	const struct enrol_identity identity = {.hubs = {"hub:2390"}, .hub_count = 1};
	struct address_book book;

	fuzz_file_write(in_root("sync/" ADDRESS_BOOK_FILE), text);
	address_book_load(root, &identity, &book);
	fuzz_must(address_list_has(&book.all, "hub:2390") && book.preferred_count == 1);
}

/* Each range contains its own address. */
static void check_ranges(struct bytes text)
{
	struct service_ranges ranges = service_ranges_parse(text), copy = ranges;

	fuzz_must(!ranges.text[0] || (slice_is(text, ranges.text) && !plain_acts(text)));
	for (char *rest = copy.text; rest && *rest; strsep(&rest, ","))
		fuzz_must(!service_ranges_exclude(&ranges, strsep(&rest, "/")));
}

/* The hub's list may have a name in either form. */
static void check_machine_name(struct bytes text)
{
	char problem[ENROL_PROBLEM_BYTES];
	struct machine_name name, again;

	for (enum name_source source = NAME_FROM_HOSTNAME; source <= NAME_FROM_MAC; source++) {
		if (!machine_name_convert(source, text, &name, problem))
			continue;
		fuzz_must(
			machine_name_convert(source, bytes_of_string(name.text), &again, problem));
		fuzz_must(!strcmp(name.text, again.text));
	}
}

/* --- set-up and upgrades ---------------------------------------------------------------------- */

/* The input is tried as pasted text, and as the payload of a token. */
static void check_token(struct bytes input)
{
	struct buffer text = BUFFER_INIT(PASTED_BYTES_MAX);
	struct pasted_payload payload;

	if (pasted_decode(input, "kedge.", &payload) == PASTED_WHOLE)
		fuzz_must(payload.size < input.size);
	if (input.size && pasted_encode(&text, "kedge.", input) &&
	    buffer_append(&text, BYTES_LITERAL("\n> Regards"))) {
		fuzz_must(pasted_decode(buffer_bytes(&text), "kedge.", &payload) == PASTED_WHOLE);
		fuzz_must(bytes_equal(input, bytes_of(payload.data, payload.size)));
	}
	buffer_fini(&text);
}

/* A later file replaces a setting, whatever came before it. */
static void check_override(struct k3s_settings *settings)
{
	char value[HOST_VALUE_BYTES];

	if (k3s_settings_get(settings, "node-ip", value))
		fuzz_must(k3s_settings_source(settings, "node-ip")[0]);
	fuzz_must(!settings->is_invalid || settings->error[0]);
	k3s_settings_merge(settings, "last", BYTES_LITERAL("node-ip: a\nkubelet-arg+: b=c"));
	fuzz_must(k3s_settings_get(settings, "node-ip", value) && !strcmp(value, "a"));
	fuzz_must(k3s_settings_has_argument(settings, "b=c"));
	k3s_settings_fini(settings);
}

static void check_k3s_file(struct bytes text)
{
	struct k3s_settings settings = {0};

	k3s_settings_merge(&settings, "first", text);
	check_override(&settings);
}

/* A unit, a form feed, and an environment file.  Without dots, no path leads out of the root. */
static void check_k3s_unit(struct bytes text)
{
	struct k3s_settings settings;

	if (memchr(text.data, '.', text.size))
		return;
	fuzz_file_write(in_root("etc/systemd/system/k3s.service"), slice_cut(&text, '\f'));
	fuzz_file_write(in_root("etc/systemd/system/k3s.service.env"), text);
	k3s_settings_load(&settings, root, "k3s", NULL);
	check_override(&settings);
}

/* The saved settings of k3s.  Anything but the current settings counts as a change. */
static void check_saved_settings(const json_t *json)
{
	json_t *saved = json_deep_copy(json), *current = json_pack("{s[s]}", "disable", "traefik");
	char name[K3S_NAME_BYTES];

	fuzz_must(k3s_find_change(saved, current, name) == !json_equal(saved, current));
	json_decref(saved);
	json_decref(current);
}

static void check_routes(char *text)
{
	char name[IF_NAMESIZE];

	route_table = text;
	if (find_default_route(name))
		fuzz_must(name[0] != '*' && strstr(text, name) && strstr(text, "00000000"));
}

/* The second machine of a pair parses what the first one has accepted. */
static void check_keyring(struct bytes file)
{
	struct keyring keyring, again;

	if (keyring_parse(file, &keyring))
		return;
	fuzz_must(!keyring_parse(bytes_of(keyring.data, keyring.size), &again));
	fuzz_must(keyring.size == again.size && !memcmp(keyring.data, again.data, again.size));
}

/* The URL has no credentials, and no part can add a field to the files of apt. */
static void check_repository(char *url)
{
	struct upgrade_consent consent = {0};

	if (take_url(url, &consent) && check_url(&consent))
		fuzz_must(!strpbrk(consent.url, "@ \n") && !strpbrk(consent.login, " \n") &&
			  !strpbrk(consent.password, " \n"));
}

/* The installed version, the target, and the output of apt.  An upgrade only moves forward. */
static void check_versions(char *text)
{
	const char *installed = strsep(&text, " "), *target = strsep(&text, "\n");
	char next[PACKAGE_VERSION_BYTES];

	if (!text || !release_next(installed, target, text, next))
		return;
	fuzz_must(release_rank(next) > release_rank(installed));
	fuzz_must(release_rank(next) <= release_rank(target));
	fuzz_must(strstr(text, next) && !strpbrk(next, "~/=*"));
}

/* --- what a site reports ---------------------------------------------------------------------- */

/* No valid list gives the hub a namespace of Kubernetes. */
static void check_hub_limit(struct bytes list)
{
	const struct rules_key key = {.resource = BYTES_LITERAL("secrets"),
				      .namespace = BYTES_LITERAL("kube-system")};
	const struct hub_limit_report report = hub_limit_report_parse(list);

	fuzz_must(report.text[0] && !strpbrk(report.text, "\"\\\n<"));
	if (hub_limit_check_list(list))
		return;
	fuzz_must(!hub_limit_find(list, &key));
	fuzz_must(list.size >= sizeof(report.text) || slice_is(list, report.text));
}

static void check_problems(struct bytes text)
{
	const struct problem_list list = problem_list_for_wire(problem_list_parse(text));

	text = bytes_of_string(list.text);
	fuzz_must(!plain_acts(text) && !strpbrk(list.text, "\"\\"));
	fuzz_must(slice_is(text, problem_list_parse(text).text));
}

static void check_public_text(char *text)
{
	char shown[PUBLIC_TEXT_BYTES];

	fuzz_must(!strpbrk(public_text(text, "/data", shown), "@\""));
}

static void check_join_failure(struct bytes text)
{
	struct join_failure failure;

	fuzz_file_write(in_root("sync/" JOIN_FAILURE_FILE), text);
	if (join_failure_load(root, time(NULL), &failure))
		fuzz_must(!strchr(failure.cause, '\n') && !strchr(failure.remedy, '\n'));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct fuzz_parser parsers[] = {
		{"window", .of_string = check_window},
		{"zone", .of_bytes = check_zone},
		{"command", .of_bytes = check_command},
		{"control", .of_string = check_control},
		{"page", .of_string = check_page},
		{"address", .of_string = check_address},
		{"hubs", .of_bytes = check_hubs},
		{"book", .of_bytes = check_address_book},
		{"ranges", .of_bytes = check_ranges},
		{"name", .of_bytes = check_machine_name},
		{"token", .of_bytes = check_token},
		{"k3s", .of_bytes = check_k3s_file},
		{"unit", .of_bytes = check_k3s_unit},
		{"saved", .of_json = check_saved_settings},
		{"twin", .of_bytes = check_twin_head},
		{"requests", .of_bytes = check_site_requests},
		{"routes", .of_string = check_routes},
		{"keyring", .of_bytes = check_keyring},
		{"repository", .of_string = check_repository},
		{"versions", .of_string = check_versions},
		{"limit", .of_bytes = check_hub_limit},
		{"problems", .of_bytes = check_problems},
		{"public", .of_string = check_public_text},
		{"failure", .of_bytes = check_join_failure},
		{0},
	};

	fuzz_parsers_run(parsers, bytes_of(data, size));
	return 0;
}
