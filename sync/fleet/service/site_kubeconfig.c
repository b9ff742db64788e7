/* SPDX-License-Identifier: Apache-2.0 */
/* site_kubeconfig.c - derives a kubeconfig for a site's twin from one for the fleet. */
#include "sync/fleet/service/fleet_commands.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/slice.h"
#include "sync/core/object/object_json.h"
#include "sync/enrol/name.h"
#include "sync/fleet/service/twin_route.h"
#include "sync/twin/apiserver/child.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* kubectl knows how several files are merged, and embeds the certificates that they name. */
static int read_context(const struct invocation *call, json_t **ret_config)
{
	static const char *const passed[] = {"--kubeconfig", "--context"};
	const char *words[12] = {"kubectl", "config", "view", "--minify", "--flatten", "-o=json"};
	char path[PATH_MAX];
	const struct child_order order = {.path = path,
					  .words = (char *const *)words,
					  .output_fd = -1,
					  .stdout_fd = memfd_create("kubeconfig", MFD_CLOEXEC)};
	struct child kubectl;
	size_t count = 6;
	int status = EXIT_OK;

	for (size_t i = 0; i < sizeof(passed) / sizeof(*passed); i++)
		if (invocation_has(call, passed[i])) {
			words[count++] = passed[i];
			words[count++] = invocation_text(call, passed[i]);
		}
	if (!child_find(words[0], path) || !child_start(&kubectl, &order))
		status = verb_cannot(strerror(errno), "run kubectl, which must be in $PATH");
	else if (waitpid(kubectl.pid, NULL, 0) > 0 && !lseek(order.stdout_fd, 0, SEEK_SET))
		*ret_config = json_loadfd(order.stdout_fd, 0, NULL);
	if (order.stdout_fd >= 0)
		close(order.stdout_fd);
	return status;
}

/* The context may already be that of another site.  The user keeps its name, so that kubectl can
 * merge the files of several sites.  The site is in both the path and the TLS server name, because
 * a client may ignore one of them. */
static bool point_to_site(json_t *config, const char *site)
{
	json_t *cluster = json_array_get(json_object_get(config, "clusters"), 0);
	json_t *context = json_array_get(json_object_get(config, "contexts"), 0);
	const char *server = object_json_text(cluster, "cluster.server");
	const char *other_site = strstr(server, TWIN_SITES);
	size_t size = other_site ? (size_t)(other_site - server) : strlen(server);

	while (size && server[size - 1] == '/')
		size--;
	return size &&
	       !json_object_set_new(
		       json_object_get(cluster, "cluster"), "server",
		       json_sprintf("%.*s" TWIN_SITES "%s" TWIN_PROXY, (int)size, server, site)) &&
	       !json_object_set_new(json_object_get(cluster, "cluster"), "tls-server-name",
				    json_sprintf("%s" TWIN_DOMAIN, site)) &&
	       !json_object_set_new(cluster, "name", json_string(site)) &&
	       !json_object_set_new(context, "name", json_string(site)) &&
	       !json_object_set_new(json_object_get(context, "context"), "cluster",
				    json_string(site)) &&
	       !json_object_set_new(config, "current-context", json_string(site));
}

/* Only the certificate shows that the server confines the client to the site. */
static bool skips_verification(const json_t *config)
{
	const json_t *cluster = json_array_get(json_object_get(config, "clusters"), 0);

	return json_is_true(object_json_at(cluster, "cluster.insecure-skip-tls-verify")) ||
	       !strncmp(object_json_text(cluster, "cluster.server"), "http:", strlen("http:"));
}

/* kubectl leaves the paths of a login program and a token relative to the file that names them. */
static void make_absolute(const struct invocation *call, json_t *path)
{
	const char *list = invocation_text(call, "--kubeconfig"), *text = json_string_value(path);
	char file[PATH_MAX], joined[2 * PATH_MAX];

	if (!list)
		list = getenv("KUBECONFIG");
	if (!list || !list[0]) {
		snprintf(file, sizeof(file), "%s/.kube/config",
			 getenv("HOME") ? getenv("HOME") : "");
		list = file;
	}
	for (struct bytes rest = bytes_of_string(list); text && text[0] != '/' && rest.size;) {
		struct bytes entry = slice_cut(&rest, ':');
		char found[PATH_MAX];

		while (entry.size && entry.data[entry.size - 1] != '/')
			entry.size--;
		snprintf(joined, sizeof(joined), "%.*s%s", (int)entry.size,
			 (const char *)entry.data, text);
		if (realpath(joined, found) && !json_string_set(path, found))
			return;
	}
}

/* The text may contain a key or a token, so a file becomes private. */
static int print(const json_t *config)
{
	struct stat output;

	if (!fstat(STDOUT_FILENO, &output) && S_ISREG(output.st_mode))
		(void)fchmod(STDOUT_FILENO, 0600);
	if (json_dumpf(config, stdout, JSON_INDENT(2)) || puts("") < 0 || fflush(stdout))
		return verb_cannot(strerror(errno), "write the kubeconfig");
	return EXIT_OK;
}

int fleet_kubeconfig_run(const struct invocation *call)
{
	const char *file = invocation_text(call, "--kubeconfig");
	char problem[ENROL_PROBLEM_BYTES];
	json_t *config = NULL, *user;
	int status;

	if (!site_name_is_valid(bytes_of_string(call->argument), problem))
		return verb_usage_error(call, "%s.", problem);
	if (file && access(file, R_OK))
		return verb_cannot(strerror(errno), "read %s", file);
	status = read_context(call, &config);
	user = json_array_get(json_object_get(config, "users"), 0);
	make_absolute(call, object_json_at(user, "user.tokenFile"));
	if (strchr(object_json_text(user, "user.exec.command"), '/'))
		make_absolute(call, object_json_at(user, "user.exec.command"));
	if (!status && skips_verification(config))
		status = verb_cannot("the context does not verify the server's certificate, so a "
				     "request could reach all sites. Use https and the fleet's "
				     "ca.crt, which works at any address.",
				     "create a kubeconfig for %s", call->argument);
	if (!status && !point_to_site(config, call->argument))
		status = verb_cannot("kubectl has found no context with a server. Name the fleet's "
				     "with --kubeconfig or --context.",
				     "create a kubeconfig for %s", call->argument);
	if (!status)
		status = print(config);
	json_decref(config);
	return status;
}
