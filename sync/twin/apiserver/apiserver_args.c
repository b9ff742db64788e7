/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/apiserver_args.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/limits.h"
#include "shim/base/plain.h"
#include "shim/base/small_file.h"
#include "shim/base/yaml_text.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

/* Returns what follows the name in the last argument that sets the flag, or NULL. */
static const char *find_arg(const struct invocation *call, const char *flag)
{
	const char *extra[APISERVER_ARGS_MAX];

	for (size_t i = invocation_list(call, "--kube-apiserver-arg", extra, APISERVER_ARGS_MAX);
	     i--;) {
		const char *name = extra[i] + strspn(extra[i], "-");
		size_t at = 0;

		/* Kubernetes also accepts underscores in the name of a flag. */
		while (flag[at] && flag[at] == (name[at] == '_' ? '-' : name[at]))
			at++;
		if (!flag[at] && (!name[at] || name[at] == '=' || flag[at - 1] == '-'))
			return name + at;
	}
	return NULL;
}

bool apiserver_has_arg(const struct invocation *call, const char *flag)
{
	return find_arg(call, flag);
}

const char *apiserver_arg_value(const struct invocation *call, const char *flag)
{
	const char *rest = find_arg(call, flag);

	return rest && *rest ? rest + strlen("=") : NULL;
}

/* Kubernetes ignores the key if its value is null. */
static bool has_anonymous_block(yaml_document_t *document)
{
	const yaml_node_t *root = yaml_document_get_root_node(document);

	if (!root || root->type != YAML_MAPPING_NODE)
		return false;
	for (const yaml_node_pair_t *pair = root->data.mapping.pairs.start;
	     pair < root->data.mapping.pairs.top; pair++) {
		const yaml_node_t *key = yaml_document_get_node(document, pair->key);

		if (key->type == YAML_SCALAR_NODE &&
		    !strcmp((const char *)key->data.scalar.value, "anonymous"))
			return yaml_document_get_node(document, pair->value)->type ==
			       YAML_MAPPING_NODE;
	}
	return false;
}

bool apiserver_file_sets_anonymous(const struct invocation *call)
{
	const char *value = apiserver_arg_value(call, "authentication-config");
	struct buffer text = BUFFER_INIT(MIB);
	struct yaml_problem problem;
	yaml_document_t document;
	bool sets = false;
	size_t next_line;

	if (value && !small_file_take(open(value, O_RDONLY | O_CLOEXEC), &text) &&
	    !yaml_text_load(buffer_bytes(&text), &document, &next_line, &problem)) {
		sets = has_anonymous_block(&document);
		yaml_document_delete(&document);
	}
	buffer_fini(&text);
	return sets;
}

bool apiserver_uses_sign_on(const struct invocation *call)
{
	return invocation_has(call, "--oidc-issuer-url") &&
	       !apiserver_has_arg(call, "oidc-issuer-url") &&
	       !apiserver_has_arg(call, "authentication-config");
}

bool apiserver_uses_audit(const struct invocation *call)
{
	return !apiserver_has_arg(call, "audit-");
}

static int check_sign_on(const struct invocation *call)
{
	const char *issuer = invocation_text(call, "--oidc-issuer-url");
	const char *client = invocation_text(call, "--oidc-client-id");
	const char *ca_file = invocation_text(call, "--oidc-ca-file");

	if (!issuer && !client && !ca_file && !invocation_has(call, "--oidc-username-claim") &&
	    !invocation_has(call, "--oidc-groups-claim"))
		return EXIT_OK;
	if (!issuer || !client || !client[0])
		return verb_usage_error(
			call, "single sign-on needs --oidc-issuer-url and --oidc-client-id.");
	if (strncmp(issuer, "https://", strlen("https://")) != 0 || strpbrk(issuer, "?# "))
		return verb_usage_error(call,
					"--oidc-issuer-url must be an https URL without a query,"
					" such as https://login.example.com, not \"%s\".",
					issuer);
	if (!apiserver_uses_sign_on(call)) {
		plain_line(stderr, "kedge: warning: --oidc-issuer-url is ignored, because"
				   " --kube-apiserver-arg configures authentication.");
		return EXIT_OK;
	}
	if (apiserver_has_arg(call, "oidc-username-prefix") ||
	    apiserver_has_arg(call, "oidc-groups-prefix"))
		return verb_usage_error(call, "with --oidc-issuer-url, --kube-apiserver-arg cannot"
					      " change the prefix of users or groups.");
	if (ca_file && access(ca_file, R_OK))
		return verb_cannot(strerror(errno), "read %s", ca_file);
	return EXIT_OK;
}

static void warn_about_audit(const struct invocation *call)
{
	bool has_backend = apiserver_has_arg(call, "audit-log-path") ||
			   apiserver_has_arg(call, "audit-webhook-config-file");

	if (!apiserver_uses_audit(call) &&
	    !(has_backend && apiserver_has_arg(call, "audit-policy-file")))
		plain_line(stderr, "kedge: warning: nothing is audited. The audit flags in"
				   " --kube-apiserver-arg replace kedge's audit log, but they lack"
				   " audit-policy-file or audit-log-path.");
}

/* kedge must know the values of these flags. */
int apiserver_check_args(const struct invocation *call)
{
	static const char *const own[][2] = {
		{"etcd-prefix", NULL},
		{"etcd-servers", "--endpoints"},
		{"secure-port", "--address"},
		{"bind-address", "--bind-address"},
		{"emulated-version", "--emulated-version"},
		{"service-cluster-ip-range", "--service-cluster-ip-range"},
		{"encryption-provider-config", "--encryption-provider-config"},
	};

	if (apiserver_has_arg(call, "storage-compression-config"))
		return verb_usage_error(call,
					"--kube-apiserver-arg cannot turn on storage compression,"
					" because kedge cannot read compressed objects.");
	for (size_t k = 0; k < sizeof(own) / sizeof(*own); k++)
		if (apiserver_has_arg(call, own[k][0]))
			return verb_usage_error(call, "--kube-apiserver-arg cannot set %s.%s%s%s",
						own[k][0], own[k][1] ? " Use kedge's flag " : "",
						own[k][1] ? own[k][1] : "", own[k][1] ? "." : "");
	warn_about_audit(call);
	return check_sign_on(call);
}
