/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/distribution.h"

#include "deploy/machine/doctor/encryption_config.h"
#include "deploy/machine/doctor/k3s_node.h"
#include "deploy/machine/doctor/verdict.h"
#include "deploy/machine/system/k3s_guard.h"
#include "shim/base/plural.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SUBJECT "distribution"
#define RESTORE_KEYS "restore the cluster's encryption configuration from your backup"

/* The distributions that keep the cluster's keys in files only. */
static const struct file_distribution {
	const char *pki_dir;
	const char *api_server_settings;
} file_distributions[] = {
	{"/etc/kubernetes/pki", "/etc/kubernetes/manifests/kube-apiserver.yaml"}, /* kubeadm */
	{"/var/lib/k0s/pki", "/etc/k0s/k0s.yaml"},
};

#define FILE_DISTRIBUTIONS (sizeof(file_distributions) / sizeof(*file_distributions))

/* Whether this server has the objects of a cluster whose control plane has yet to start on it. */
static bool is_replacement(const struct cluster_facts *facts)
{
	return facts->has_nodes && !facts->has_api_server;
}

/* Every distribution silently generates a missing key, which nodes and Pods then do not trust.
 * `dir` is NULL if no distribution was found.  `names` ends with NULL. */
static void check_key_files(struct doctor *doctor, const char *dir, const char *const *names)
{
	char missing[256] = "", path[PATH_MAX];
	size_t used = 0;

	for (; *names; names++) {
		snprintf(path, sizeof(path), "%s/%s", dir ? dir : "", *names);
		if (!dir || (access(path, F_OK) && errno == ENOENT))
			used += (size_t)snprintf(missing + used, sizeof(missing) - used, "%s%s",
						 used ? ", " : "", *names);
	}
	if (used)
		findings_say(
			doctor->findings, FINDING_WARNING, SUBJECT,
			"restore these files from your backup before you start the control "
			"plane. With new keys, existing nodes, Pods and kubeconfig files are "
			"rejected",
			"this server has the objects of an existing cluster, but the cluster's "
			"keys are missing from %s: %s",
			dir ? dir : "/etc/kubernetes/pki (kubeadm) or /var/lib/k0s/pki (k0s)",
			missing);
	else
		findings_say(doctor->findings, FINDING_OK, SUBJECT, NULL,
			     "%s has the CAs and the service account key", dir);
}

/* --- k3s and RKE2 ----------------------------------------------------------------------------- */

static void check_embedded_etcd(struct doctor *doctor, const struct k3s_server *k3s)
{
	bool has_endpoint = k3s_has_endpoint(k3s);
	char dir[PATH_MAX], *remedy;

	/* A hub may run next to a cluster that it does not store. */
	if (!k3s_embedded_etcd(k3s, dir) || (!has_endpoint && doctor->config->sync_listen[0]))
		return;
	remedy = findings_command("to switch to kedge, stop the server, import its current data "
				  "with kedge import FILE --data-dir DIR, and then run: mv ",
				  dir, " /root/old-etcd");
	findings_report(doctor->findings,
			has_endpoint ? VERDICT(KUBERNETES_USES_OTHER_STORE, SUBJECT,
					       GRACE_RESTART_S, remedy)
				     : &(struct finding){.level = FINDING_WARNING,
							 .subject = SUBJECT,
							 .mend = remedy},
			"%s uses its embedded etcd and ignores datastore-endpoint while %s exists",
			k3s->program, dir);
	free(remedy);
}

static void check_token(struct doctor *doctor, const struct k3s_server *k3s,
			const struct cluster_facts *facts)
{
	enum k3s_token token = k3s ? k3s_token_match(k3s, facts->k3s_token_hash) : K3S_TOKEN_UNSET;
	const bool is_ours = k3s && !access(K3S_UNIT_DROP_IN, F_OK) && !k3s_token_file_is_foreign();
	char path[HOST_VALUE_BYTES] = "", other[HOST_VALUE_BYTES];
	char remedy[2 * HOST_VALUE_BYTES] =
		"before you start the server, set `token` in its config.yaml to the content of the "
		"cluster's server/token file";

	/* This file overrides the setting `token`. */
	if (k3s && k3s_setting(k3s->program, "token-file", path))
		snprintf(remedy, sizeof(remedy),
			 "before %s starts again, write the cluster's current token to %s. After "
			 "`%s token rotate`, that is the new token",
			 k3s->program, path, k3s->program);
	if (is_ours)
		snprintf(remedy, sizeof(remedy),
			 "before k3s starts again, run `kedge setup k3s --k3s-token-file FILE` "
			 "with the cluster's token. "
			 "After `k3s token rotate`, that is in %s/server/token on the machine that "
			 "did the rotation",
			 k3s->data_dir);
	if (token == K3S_TOKEN_MATCHES)
		findings_say(doctor->findings, FINDING_OK, SUBJECT, NULL,
			     "the %s token matches the stored bootstrap data", k3s->program);
	else if (is_ours && k3s_is_guarded() && k3s_token_find(k3s, facts->k3s_token_hash, other))
		findings_say(doctor->findings, FINDING_OK, SUBJECT, NULL,
			     "k3s gets the token of the stored bootstrap data at its next start");
	else if (token == K3S_TOKEN_DIFFERENT)
		findings_say(doctor->findings, FINDING_WRONG, SUBJECT, remedy,
			     "the %s token does not match the stored bootstrap data, which has the "
			     "cluster's CAs and encryption keys",
			     k3s->program);
	else if (k3s && facts->has_api_server && geteuid())
		findings_say(doctor->findings, FINDING_UNKNOWN, SUBJECT, "run `sudo kedge doctor`",
			     "this user cannot read the %s token", k3s->program);
	else if (k3s && facts->has_api_server)
		findings_say(doctor->findings, FINDING_WRONG, SUBJECT, remedy,
			     "%s has no token, because %s is missing or empty", k3s->program,
			     path[0] ? path : "its file server/token");
	else if (!facts->has_api_server)
		findings_say(
			doctor->findings, FINDING_WARNING, SUBJECT, remedy,
			"the cluster's CAs and encryption keys are sealed with its k3s or RKE2 "
			"token, and no token was found on this machine");
}

/* If the datastore has no bootstrap data, k3s creates that data from these files. */
static void check_k3s_pki(struct doctor *doctor, const struct k3s_server *k3s)
{
	static const char *const names[] = {
		"server-ca.crt",	 "server-ca.key",	  "client-ca.crt", "client-ca.key",
		"request-header-ca.crt", "request-header-ca.key", "service.key",   NULL};
	char dir[K3S_PATH_BYTES];

	snprintf(dir, sizeof(dir), "%s/server/tls", k3s->data_dir);
	check_key_files(doctor, dir, names);
}

/* --- kubeadm and k0s -------------------------------------------------------------------------- */

static const struct file_distribution *find_file_distribution(void)
{
	for (size_t i = 0; i < FILE_DISTRIBUTIONS; i++)
		if (!access(file_distributions[i].api_server_settings, F_OK))
			return &file_distributions[i];
	for (size_t i = 0; i < FILE_DISTRIBUTIONS; i++)
		if (!access(file_distributions[i].pki_dir, F_OK))
			return &file_distributions[i];
	return NULL;
}

static void check_pki(struct doctor *doctor, const struct file_distribution *distribution)
{
	static const char *const names[] = {
		"ca.crt", "ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.key",
		"sa.pub", NULL};

	check_key_files(doctor, distribution ? distribution->pki_dir : NULL, names);
}

/* --- encryption at rest ----------------------------------------------------------------------- */

static void check_key(struct doctor *doctor, const char *path, const struct cluster_key *key)
{
	static const struct {
		enum finding_level level;
		const char *verdict;
	} results[] = {
		[KEY_UNREADABLE] = {FINDING_WARNING, "is missing or cannot be read, but must have"},
		[KEY_MISSING] = {FINDING_WRONG, "does not have"},
		[KEY_DIFFERENT] = {FINDING_WRONG, "has a different secret for"},
		[KEY_NAMED] = {FINDING_OK, "names"},
		[KEY_DECRYPTS] = {FINDING_OK, "has"},
	};
	enum key_match match = encryption_config_match(path, key);

	findings_say(doctor->findings, results[match].level, SUBJECT,
		     results[match].level == FINDING_OK ? NULL : RESTORE_KEYS,
		     "%s %s the %s key \"%s\", which encrypts %s", path, results[match].verdict,
		     key->provider, key->name, COUNTED(key->objects, "stored object"));
}

static void check_keys(struct doctor *doctor, const char *path, const struct cluster_facts *facts)
{
	if (facts->has_api_server && access(path, F_OK) && errno == ENOENT) {
		findings_say(doctor->findings, FINDING_WRONG, SUBJECT, RESTORE_KEYS,
			     "%s is missing, so the API server would not start again", path);
		return;
	}
	for (size_t i = 0; i < facts->key_count; i++)
		check_key(doctor, path, &facts->keys[i]);
}

static void check_files(struct doctor *doctor, const struct cluster_facts *facts)
{
	const struct file_distribution *distribution = find_file_distribution();
	const char *settings = distribution ? distribution->api_server_settings : NULL;
	char path[HOST_VALUE_BYTES];

	if (is_replacement(facts))
		check_pki(doctor, distribution);
	if (settings && host_setting_find(settings, "encryption-provider-config", path))
		check_keys(doctor, path, facts);
	else if (facts->key_count &&
		 (is_replacement(facts) || (settings && !access(settings, R_OK))))
		findings_say(doctor->findings, FINDING_WARNING, SUBJECT,
			     RESTORE_KEYS ", and pass it to the API server with "
					  "--encryption-provider-config",
			     "the %s key \"%s\" encrypts %s, but no API server on this machine is "
			     "configured for encryption",
			     facts->keys[0].provider, facts->keys[0].name,
			     COUNTED(facts->keys[0].objects, "stored object"));
}

static void check_k3s_files(struct doctor *doctor, const struct k3s_server *k3s,
			    const struct cluster_facts *facts)
{
	bool needs_files = is_replacement(facts) && !facts->k3s_token_hash[0];
	char path[K3S_PATH_BYTES];

	if (needs_files)
		check_k3s_pki(doctor, k3s);
	/* If there is bootstrap data, k3s writes this file from it when it starts. */
	snprintf(path, sizeof(path), "%s/server/cred/encryption-config.json", k3s->data_dir);
	if (needs_files || !access(path, R_OK))
		check_keys(doctor, path, facts);
}

void doctor_distribution(struct doctor *doctor, const struct cluster_facts *facts)
{
	struct k3s_server k3s;
	bool has_k3s = k3s_find(&k3s);
	char node_name[HOST_VALUE_BYTES];

	k3s_node_name(node_name);
	if (has_k3s)
		check_embedded_etcd(doctor, &k3s);
	if (!facts)
		return;
	if (facts->compressed_objects)
		findings_say(doctor->findings, FINDING_WARNING, SUBJECT,
			     "remove storage-compression-config from the API server's flags, and "
			     "write the objects again with `kubectl replace`",
			     "the API server has compressed %s, which kedge cannot query or merge",
			     COUNTED(facts->compressed_objects, "stored object"));
	if (has_k3s && !strcmp(k3s.program, "k3s"))
		k3s_node_check(doctor->findings, node_name, facts);
	if (facts->k3s_token_hash[0])
		check_token(doctor, has_k3s ? &k3s : NULL, facts);
	if (has_k3s)
		check_k3s_files(doctor, &k3s, facts);
	else if (!facts->k3s_token_hash[0])
		check_files(doctor, facts);
}
