/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/site_options.h"

#include "deploy/machine/doctor/limit_check.h"
#include "deploy/machine/setup/virtual_ip.h"
#include "deploy/machine/system/host_settings.h"
#include "shim/base/plain.h"
#include "shim/output/out.h"

#include <stdlib.h>
#include <string.h>

static json_t *read_last_options(const struct setup *setup, bool is_member)
{
	char text[HOST_FILE_BYTES];
	json_t *last = host_file_read(SITE_OPTIONS_FILE, text) ? json_loads(text, 0, NULL) : NULL;
	json_t *kept = json_object(), *value;
	const char *name;

	json_object_foreach(last, name, value)
	{
		const bool is_of_pair = !strcmp(name, "virtual-ip") || !strcmp(name, "vrrp-id");

		if (!strcmp(name, "hub-manages") ||
		    (is_of_pair ? is_member : !invocation_has(setup->call, "--reset-options")))
			json_object_set(kept, name, value);
	}
	json_decref(last);
	/* managed_files_check() reports a file that has been damaged. */
	return kept;
}

static void apply_flags(const struct invocation *call, json_t *json)
{
	static const char *const flags[] = {
		"--virtual-ip", "--pod-access",	      "--pod-access-namespaces", "--flash",
		"--metered",	"--approve-from-hub", "--promote-from-hub"};

	for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++) {
		const char *text = invocation_text(call, flags[i]);

		if (invocation_has(call, flags[i]))
			json_object_set_new(json, flags[i] + 2,
					    text ? out_json_text(bytes_of_string(text))
						 : json_true());
	}
	if (invocation_has(call, "--vrrp-id"))
		json_object_set_new(json, "vrrp-id",
				    json_integer(invocation_number(call, "--vrrp-id")));
}

/* The absence of a limit is not stored, because release 0.5.0 refuses unknown options. */
static bool choose_limit(const struct setup *setup, bool has_token, json_t *json)
{
	const char *list = invocation_text(setup->call, "--hub-manages");
	const char *stored = json_string_value(json_object_get(json, "hub-manages")), *problem;
	char present[HUB_LIMIT_BYTES];

	if (!list && limit_read(&setup->config, present) && present[0]) {
		if (has_token && (!stored || strcmp(stored, present) != 0))
			return setup_fail("this machine limits its hub to \"%s\", but the token "
					  "does not. To follow the token, add `--hub-manages %s`",
					  present, stored ? stored : HUB_LIMIT_NONE);
		list = present;
	}
	list = list ? list : stored;
	if (!list || !strcmp(list, HUB_LIMIT_NONE)) {
		json_object_del(json, "hub-manages");
		return true;
	}
	problem = hub_limit_check_list(bytes_of_string(list));
	if (problem)
		return setup_fail("--hub-manages %s. Pass a list such as shop,payments, or the "
				  "word " HUB_LIMIT_NONE,
				  problem);
	return !json_object_set_new(json, "hub-manages", json_string(list)) ||
	       setup_fail("out of memory");
}

/* The server's own parser judges the values, so that they cannot prevent its restart. */
static bool check_pod_access(const struct site_options *options)
{
	char level[64], namespaces[HOST_VALUE_BYTES], line[2 * HOST_VALUE_BYTES];
	const char *list = options->pod_access_namespaces;
	struct findings findings = {0};
	struct config config;
	bool ok;

	snprintf(level, sizeof(level), "--pod-access=%s", options->pod_access);
	if ((size_t)snprintf(namespaces, sizeof(namespaces), "--pod-access-namespaces=%s", list) >=
	    sizeof(namespaces))
		return setup_fail("the list of namespaces is too long");
	if (!list[0] || strchr(list, '\'') || plain_acts(bytes_of_string(list)))
		return setup_fail("--pod-access needs --pod-access-namespaces with a list of "
				  "namespaces, or with '*' for all");
	if (!config_init(&config))
		return setup_fail("out of memory");
	ok = config_load(&config, 2, (char *[]){level, namespaces}, (char *[]){NULL}, &findings);
	for (size_t i = 0; !ok && i < findings.count; i++) {
		finding_line(&findings.list[i], line, sizeof(line));
		setup_fail("%s", line);
	}
	config_fini(&config);
	findings_fini(&findings);
	return ok;
}

bool site_options_load(const struct setup *setup, const json_t *of_token, bool is_member,
		       struct site_options *options)
{
	json_error_t error;

	*options = (struct site_options){
		.json = of_token ? json_deep_copy(of_token) : read_last_options(setup, is_member),
		.pod_access_namespaces = "",
		.hub_manages = "",
	};
	apply_flags(setup->call, options->json);
	if (!choose_limit(setup, of_token, options->json))
		return false;
	if (of_token && !json_equal(of_token, options->json))
		return setup_fail("the options differ from those of the other machine. The token "
				  "contains the options, so pass only the token");
	if (json_unpack_ex(
		    options->json, &error, JSON_STRICT, "{s?s s?s s?s s?b s?b s?b s?b s?i s?s}",
		    "virtual-ip", &options->virtual_ip, "pod-access", &options->pod_access,
		    "pod-access-namespaces", &options->pod_access_namespaces, "flash",
		    &options->flash, "metered", &options->metered, "approve-from-hub",
		    &options->approve_from_hub, "promote-from-hub", &options->promote_from_hub,
		    "vrrp-id", &options->vrrp_id, "hub-manages", &options->hub_manages))
		return setup_fail("the options in %s are not those of this release (%s). Upgrade "
				  "kedge on this machine",
				  of_token ? "the token" : SITE_OPTIONS_FILE, error.text);
	if ((unsigned)options->vrrp_id > VRRP_ID_MAX)
		return setup_fail("the VRRP ID in %s is not between 1 and %u",
				  of_token ? "the token" : SITE_OPTIONS_FILE, VRRP_ID_MAX);
	if (options->pod_access && !strcmp(options->pod_access, "off"))
		options->pod_access = NULL;
	if (!options->pod_access && invocation_has(setup->call, "--pod-access-namespaces"))
		return setup_fail("--pod-access-namespaces needs --pod-access logs or all");
	return !options->pod_access || check_pod_access(options);
}

static void describe_promotion(struct setup *setup, const char *virtual_ip, const char *port,
			       struct managed_file *file)
{
	managed_file_print(file, "sync-hub-promotion: true\npair-virtual-ip: %s:%s\n", virtual_ip,
			   port);
	setup_say(setup, SETUP_CHOICES,
		  "Operators at the hub can promote a machine that waits for its peer. The site "
		  "then runs without the writes that only the peer has.");
}

void site_options_describe(struct setup *setup, const struct site_options *options,
			   const char *api_port, struct managed_files *files)
{
	/* A member reads its virtual IP from the saved options. */
	struct managed_file *saved =
		managed_files_add(files, SITE_OPTIONS_FILE, options->virtual_ip ? "kedge" : NULL);
	struct managed_file *file = managed_files_add(files, SETUP_DROP_IN, "kedge");
	char *text = json_dumps(options->json, JSON_SORT_KEYS);

	saved->is_incomplete = !text;
	if (text && json_object_size(options->json))
		managed_file_print(saved, "%s\n", text);
	free(text);
	if (options->writes_events)
		managed_file_print(file, "sync-events: true\n");
	if (options->flash) {
		managed_file_print(file, "%slight-writes: true\nlight-leases: true\n",
				   options->virtual_ip ? "pair-" : "");
		setup_say(setup, SETUP_CHOICES,
			  "To spare the flash storage, kedge defers Events, Lease renewals, "
			  "heartbeats and grants of short etcd leases. A crash%s loses up to 30 s "
			  "of them. All other writes stay durable.",
			  options->virtual_ip ? " of both machines" : "");
	}
	if (options->metered) {
		managed_file_print(file, "sync-metered: true\n");
		setup_say(setup, SETUP_CHOICES,
			  "The link is metered, so the site sends fewer pings and heartbeats. The "
			  "hub notices a lost site later.");
	}
	if (options->approve_from_hub) {
		managed_file_print(file, "sync-hub-decisions: true\n");
		setup_say(setup, SETUP_CHOICES,
			  "Operators at the hub can approve the namespace, CRD and mass deletions "
			  "that this site holds. These guards therefore do not protect the site "
			  "from its hub.%s",
			  options->hub_manages[0] ? " They cannot approve what --hub-manages holds."
						  : "");
	}
	if (options->promote_from_hub && options->virtual_ip)
		describe_promotion(setup, options->virtual_ip, api_port, file);
	if (options->pod_access) {
		managed_file_print(file, "pod-access: %s\npod-access-namespaces: '%s'\n",
				   options->pod_access, options->pod_access_namespaces);
		setup_say(setup, SETUP_CHOICES,
			  "Whoever controls the hub can %s Pods in the namespaces \"%s\".",
			  !strcmp(options->pod_access, "logs")
				  ? "read the logs of"
				  : "read the logs of, run commands in, and connect to",
			  options->pod_access_namespaces);
	} else if (json_object_get(options->json, "pod-access")) {
		managed_file_print(file, "pod-access: 'off'\n");
	}
}
