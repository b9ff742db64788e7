/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/kube_version.h"

#include "deploy/machine/system/program_path.h"
#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "sync/core/limits.h"
#include "sync/etcd/keys.h"
#include "sync/fleet/edit/stored.h"
#include "sync/twin/apiserver/child.h"
#include "sync/twin/client/hub_client.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/utsname.h>
#include <unistd.h>

/* From k8s.io/apiserver/pkg/util/compatibility. */
#define EMULATED_VERSIONS 3
#define FIRST_EMULATED_MINOR 31

#define VERSION_WAIT_MS 60000
#define VERSION_LEAD "Kubernetes "

int kube_version_parse(const char *text)
{
	char *end;
	long minor;

	text += text[0] == 'v';
	if (strncmp(text, "1.", 2) != 0 || !isdigit((unsigned char)text[2]))
		return 0;
	minor = strtol(text + 2, &end, 10);
	return minor < 1000 && strchr(".+-\n", *end) ? (int)minor : 0;
}

int kube_version_of_flag(const struct invocation *call, int *ret_minor)
{
	const char *text = invocation_text(call, "--emulated-version");

	if (text && !kube_version_parse(text))
		return verb_usage_error(
			call, "--emulated-version must be a version such as 1.34, not \"%s\".",
			text);
	*ret_minor = text ? kube_version_parse(text) : 0;
	return EXIT_OK;
}

/* --- nodes ------------------------------------------------------------------------------------ */

static enum err take_node(void *context, const struct kv *kv, char *problem)
{
	struct node_versions *versions = context;
	json_t *node = stored_json(kv->value);
	int minor = kube_version_parse(object_json_text(node, "status.nodeInfo.kubeletVersion"));

	(void)problem;
	json_decref(node);
	if (minor && (!versions->oldest || minor < versions->oldest))
		versions->oldest = minor;
	if (minor > versions->newest)
		versions->newest = minor;
	return ERR_OK;
}

enum err kube_version_of_nodes(struct etcd_client *etcd, const char *site,
			       struct node_versions *versions, char problem[STORE_PROBLEM_BYTES])
{
	const struct keys_taker taker = {.key = take_node, .context = versions};
	char prefix[SPACE_BYTES_MAX];

	snprintf(prefix, sizeof(prefix), TWINS_PREFIX "%s/registry/minions/", site);
	return keys_read(etcd, prefix, 0, &taker, problem);
}

/* --- the binary ------------------------------------------------------------------------------- */

void apiserver_binary_advise(int minor)
{
	fputs("Install the official binary, or name another one with --kube-apiserver:\n", stderr);
	apiserver_binary_print_download(minor);
}

void apiserver_binary_print_download(int minor)
{
	const char *directory = program_path_choose();
	struct utsname machine = {0};
	char name[32] = "kube-apiserver", release[32] = "stable";

	uname(&machine);
	if (minor) {
		snprintf(name, sizeof(name), "kube-apiserver-1.%d", minor);
		snprintf(release, sizeof(release), "stable-1.%d", minor);
	}
	fprintf(stderr,
		"    version=$(curl -fsSL https://dl.k8s.io/release/%s.txt)\n"
		"    curl -fLo %s https://dl.k8s.io/release/$version/bin/linux/%s/kube-apiserver\n"
		"    sudo install -D -t %s %s\n",
		release, name,
		!strcmp(machine.machine, "x86_64")    ? "amd64"
		: !strcmp(machine.machine, "aarch64") ? "arm64"
						      : machine.machine,
		directory ? directory : "/usr/local/bin", name);
}

static int locate(const struct invocation *call, int wanted_minor, char path[PATH_MAX])
{
	const char *given = invocation_text(call, "--kube-apiserver");
	char name[32];

	if (!given)
		given = getenv("KEDGE_KUBE_APISERVER");
	if (given && given[0])
		return child_find(given, path) ? EXIT_OK
					       : verb_cannot(strerror(errno), "run %s", given);
	snprintf(name, sizeof(name), "kube-apiserver-1.%d", wanted_minor);
	if (child_find(name, path) || program_path_find(name, path) ||
	    child_find("kube-apiserver", path) || program_path_find("kube-apiserver", path))
		return EXIT_OK;
	plain_line(stderr, "kedge: cannot start an API server: kube-apiserver is not in $PATH.");
	apiserver_binary_advise(wanted_minor);
	return EXIT_FAILED;
}

static int ask_version(struct apiserver_binary *binary, int fd)
{
	char *const words[] = {binary->path, (char[]){"--version"}, NULL};
	const struct child_order order = {
		.path = binary->path, .words = words, .output_fd = fd, .is_background = true};
	int64_t until_ms = child_now_ms() + VERSION_WAIT_MS;
	struct child_signal signal = {0};
	char text[1024] = "", *lead;
	struct child child;

	if (fd < 0 || !child_start(&child, &order))
		return verb_cannot(strerror(errno), "run %s", binary->path);
	while (!signal.number && child_is_running(&child) && child_now_ms() < until_ms)
		signal = child_wait(1000);
	child_stop(&child, 0);
	if (signal.number)
		return CHILD_SIGNAL_STATUS + signal.number;
	lead = pread(fd, text, sizeof(text) - 1, 0) > 0 ? strstr(text, VERSION_LEAD) : NULL;
	binary->minor = lead ? kube_version_parse(lead + strlen(VERSION_LEAD)) : 0;
	if (binary->minor)
		return EXIT_OK;
	plain_line(
		stderr,
		"kedge: cannot use %s: --version prints \"%.*s\" instead of a Kubernetes version.",
		binary->path, (int)strcspn(text, "\n"), text);
	apiserver_binary_advise(0);
	return EXIT_FAILED;
}

int apiserver_binary_find(const struct invocation *call, int wanted_minor,
			  struct apiserver_binary *binary)
{
	int status = locate(call, wanted_minor, binary->path), fd;

	if (status)
		return status;
	fd = memfd_create("version", MFD_CLOEXEC);
	status = ask_version(binary, fd);
	if (fd >= 0)
		close(fd);
	binary->oldest_minor = binary->minor - EMULATED_VERSIONS;
	if (binary->oldest_minor < FIRST_EMULATED_MINOR)
		binary->oldest_minor = FIRST_EMULATED_MINOR;
	if (binary->oldest_minor > binary->minor)
		binary->oldest_minor = binary->minor;
	return status;
}
