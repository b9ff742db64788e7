/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/stored_rules.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/problem.h"
#include "shim/base/small_file.h"
#include "sync/core/rules/empty_file.h"
#include "sync/etcd/keys.h"
#include "sync/fleet/layout.h"
#include "sync/twin/client/stored_object.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#define VERSION_BYTES 16
#define BUILT_IN BYTES_LITERAL("profile: twin\n")

static int parse(struct bytes text, const char *source, struct rules **ret_rules)
{
	char problem[RULES_PROBLEM_BYTES] = "out of memory";

	if (rules_parse(text, ret_rules, problem))
		return verb_cannot(problem, "use the rules in %s", source);
	return EXIT_OK;
}

static enum err make_value(void *context, const struct kube_birth *birth, struct bytes old,
			   struct buffer *value)
{
	const struct bytes *text = context;

	(void)birth;
	return bytes_equal(old, *text) || buffer_append(value, *text) ? ERR_OK
								      : ERR_REQUEST_TOO_LARGE;
}

/* An empty rule file must not replace the rules that it had. */
static int recall(struct etcd_client *etcd, const char *path, struct buffer *file)
{
	char problem[STORE_PROBLEM_BYTES];
	struct kv kv;

	plain_line(stderr,
		   "kedge: warning: %s is empty, so the stored rules stay. " EMPTY_RULES_REMEDY,
		   path);
	file->size = 0;
	if (keys_get(etcd, BYTES_LITERAL(FLEET_RULES), 0, &kv, problem) != STATUS_OK)
		return verb_cannot(problem, "read the stored rules");
	if (kv.mod_revision && !buffer_append(file, kv.value))
		return verb_cannot("out of memory", "read the stored rules");
	return EXIT_OK;
}

int stored_rules_publish(struct etcd_client *etcd, const char *path, struct rules **ret_rules)
{
	struct buffer file = BUFFER_INIT(RULES_FILE_BYTES_MAX);
	int error = path ? small_file_take(open(path, O_RDONLY | O_CLOEXEC), &file) : 0;
	int status = error ? verb_cannot(strerror(error), "read %s", path) : EXIT_OK;
	char problem[STORE_PROBLEM_BYTES];
	struct bytes text;

	if (!status && path && rules_file_is_empty(buffer_bytes(&file)))
		status = recall(etcd, path, &file);
	text = file.size ? buffer_bytes(&file) : BUILT_IN;
	if (!status)
		status = parse(text, path ? path : "the program", ret_rules);
	if (!status && stored_object_update(etcd, FLEET_RULES, make_value, &text, problem))
		status = verb_cannot(problem, "store the rules");
	buffer_fini(&file);
	return status;
}

enum err stored_rules_fetch(struct etcd_client *etcd, struct rules **ret_rules,
			    char problem[STORE_PROBLEM_BYTES])
{
	char why[RULES_PROBLEM_BYTES] = "out of memory";
	struct kv kv;

	if (keys_get(etcd, BYTES_LITERAL(FLEET_RULES), 0, &kv, problem) != STATUS_OK)
		return ERR_TIMEOUT;
	if (!kv.mod_revision)
		return problem_say(problem, ERR_MALFORMED,
				   "kedge fleet serve has never run on this store. Start it, or "
				   "check --endpoints");
	if (rules_parse(kv.value.size ? kv.value : BUILT_IN, ret_rules, why))
		return problem_say(problem, ERR_MALFORMED,
				   "cannot use the rules in " FLEET_RULES ": %s", why);
	return ERR_OK;
}

int stored_version_publish(struct etcd_client *etcd, int minor)
{
	char version[VERSION_BYTES], problem[STORE_PROBLEM_BYTES];
	struct bytes text;

	snprintf(version, sizeof(version), "1.%d", minor);
	text = bytes_of_string(version);
	if (stored_object_update(etcd, FLEET_VERSION, make_value, &text, problem))
		return verb_cannot(problem, "store the Kubernetes version");
	return EXIT_OK;
}

enum err stored_version_fetch(struct etcd_client *etcd, int *ret_minor,
			      char problem[STORE_PROBLEM_BYTES])
{
	char version[VERSION_BYTES] = "";
	struct kv kv;

	if (keys_get(etcd, BYTES_LITERAL(FLEET_VERSION), 0, &kv, problem) != STATUS_OK)
		return ERR_TIMEOUT;
	if (kv.mod_revision && kv.value.size && kv.value.size < sizeof(version))
		memcpy(version, kv.value.data, kv.value.size);
	*ret_minor = (int)strtol(version + strlen("1."), NULL, 10);
	return ERR_OK;
}
