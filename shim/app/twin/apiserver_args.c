/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/twin/apiserver_args.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"

#include <string.h>

bool apiserver_has_arg(const struct invocation *call, const char *flag)
{
	const char *extra[APISERVER_ARGS_MAX];
	size_t count = invocation_list(call, "--kube-apiserver-arg", extra, APISERVER_ARGS_MAX);

	for (size_t i = 0; i < count; i++) {
		const char *name = extra[i] + strspn(extra[i], "-");
		size_t at = 0;

		/* Kubernetes also accepts underscores in the name of a flag. */
		while (flag[at] && flag[at] == (name[at] == '_' ? '-' : name[at]))
			at++;
		if (!flag[at] && (!name[at] || name[at] == '='))
			return true;
	}
	return false;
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
	return EXIT_OK;
}
