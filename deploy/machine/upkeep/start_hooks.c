/* SPDX-License-Identifier: Apache-2.0 */
/* start_hooks.c - `kedge k3s prepare` and `kedge k3s save`, which run around each start of k3s. */
#include "deploy/machine/upkeep/upkeep.h"

#include "deploy/machine/doctor/cluster_facts.h"
#include "deploy/machine/setup/managed_files.h"
#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "shim/base/plain.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TOKEN_DROP_IN "/etc/rancher/k3s/config.yaml.d/51-kedge-token.yaml"

bool upkeep_begin(int *ret_status)
{
	log_set_level(LOG_ERROR);
	umask(022);
	*ret_status = EXIT_OK;
	if (geteuid())
		*ret_status = verb_cannot("this command must run as root. Repeat it with sudo",
					  "look after k3s");
	else if (!k3s_is_guarded())
		puts("kedge does not look after k3s on this machine. `kedge setup k3s` turns that "
		     "on.");
	else
		return true;
	return false;
}

bool upkeep_load_config(struct config *config)
{
	struct findings findings = {0};
	bool ok = config_init(config) && config_load_file(config, SERVICE_CONFIG_FILE, &findings);

	findings_fini(&findings);
	return ok;
}

static bool copy_file(const char *from, const char *to, mode_t mode)
{
	struct buffer text = BUFFER_INIT(MIB);
	int error = small_file_take(open(from, O_RDONLY | O_NONBLOCK | O_CLOEXEC), &text);
	bool ok = error ? setup_fail("cannot read %s: %s", from, strerror(error))
			: setup_write_file(to, buffer_bytes(&text), mode);

	buffer_fini(&text);
	return ok;
}

/* Releases `json`. */
static bool write_json(const char *path, json_t *json)
{
	char *text = json_dumps(json, JSON_INDENT(2) | JSON_SORT_KEYS);
	bool ok = text && setup_write_file(path, bytes_of_string(text), 0600);

	free(text);
	json_decref(json);
	return ok;
}

static int refuse(const char *cause, const char *remedy)
{
	plain_line(stderr, "kedge: k3s must not start, because %s. To fix that, %s.", cause,
		   remedy);
	return K3S_GUARD_REFUSES;
}

/* --- the token -------------------------------------------------------------------------------- */

static bool write_token(const char *path, const char *token)
{
	char line[HOST_VALUE_BYTES + 1];

	snprintf(line, sizeof(line), "%s\n", token);
	return setup_write_file(path, bytes_of_string(line), 0600);
}

static bool keep_token(const char *token)
{
	char hash[K3S_TOKEN_HASH_BYTES], path[K3S_PATH_BYTES];

	snprintf(path, sizeof(path), K3S_TOKEN_FILE ".%.*s", K3S_TOKEN_HASH_DIGITS,
		 k3s_token_hash(token, hash));
	return !access(path, F_OK) || write_token(path, token);
}

bool upkeep_keep_server_token(const struct k3s_server *k3s)
{
	char token[HOST_VALUE_BYTES];

	return !k3s_token_of_server(k3s, token) || keep_token(token);
}

/* A token-file overrides the setting `token`, wherever that comes from. */
static bool switch_token(const char *token)
{
	char text[HOST_FILE_BYTES], old[HOST_VALUE_BYTES];

	if (host_file_read(K3S_TOKEN_FILE, text) && sscanf(text, "%1023s", old) == 1 &&
	    !keep_token(old))
		return false;
	puts("kedge: k3s gets the token that matches the stored cluster, in " K3S_TOKEN_FILE ".");
	return write_token(K3S_TOKEN_FILE, token) &&
	       (k3s_mentions("token-file") ||
		setup_write_file(TOKEN_DROP_IN, BYTES_LITERAL("token-file: " K3S_TOKEN_FILE "\n"),
				 0644));
}

/* k3s exits if this file is newer than its copy in the datastore, as after the restore of a
 * snapshot from before a rotation.  It creates a missing file from that copy. */
static void remove_other_password(const struct k3s_server *k3s, const char *hash)
{
	char path[K3S_PATH_BYTES], text[HOST_FILE_BYTES], *end;
	const char *password;

	snprintf(path, sizeof(path), "%s/server/cred/passwd", k3s->data_dir);
	end = host_file_read(path, text) ? strstr(text, ",server,server,") : NULL;
	if (!end)
		return;
	*end = 0;
	password = strrchr(text, '\n');
	password = password ? password + 1 : text;
	if (!k3s_token_has_hash(password, hash) && keep_token(password))
		unlink(path);
}

static bool read_cluster(struct cluster_facts *ret_facts)
{
	struct config config;
	bool ok = upkeep_load_config(&config);

	if (ok) {
		const struct service_user user = service_user_find(NULL, config.data_dir);

		ok = cluster_facts_read(config.data_dir, NULL, &user, ret_facts);
	}
	config_fini(&config);
	return ok;
}

/* k3s exits by itself if its token is wrong.  Without any token, it would first generate new CAs,
 * which then conflict with those of the cluster. */
static int prepare_token(const struct k3s_server *k3s)
{
	struct cluster_facts facts = {0};
	const bool is_read = read_cluster(&facts);
	const char *hash = facts.k3s_token_hash;
	char token[HOST_VALUE_BYTES];

	(void)upkeep_keep_server_token(k3s);
	if (hash[0] && (k3s_token_match(k3s, hash) == K3S_TOKEN_MATCHES ||
			(!k3s_token_file_is_foreign() && k3s_token_find(k3s, hash, token) &&
			 switch_token(token))))
		remove_other_password(k3s, hash);
	if (k3s_read_token(k3s, token) || k3s_token_file_is_foreign())
		return EXIT_OK;
	if (hash[0])
		return refuse("it lacks the token of the stored cluster",
			      "run `kedge setup k3s --k3s-token-file FILE`");
	if (!is_read && k3s_token_find_kept("", token))
		return refuse("it has lost its token, and the datastore cannot be read",
			      "run `kedge doctor`");
	return EXIT_OK;
}

/* --- the commands ----------------------------------------------------------------------------- */

/* A cluster that has moved to another datastore can have another token than its copy in kedge. */
static bool uses_kedge(void)
{
	char current[HOST_VALUE_BYTES], own[HOST_VALUE_BYTES];

	return k3s_setting("k3s", "datastore-endpoint", current) &&
	       host_setting_find(K3S_GUARD_FILE, "datastore-endpoint", own) &&
	       !strcmp(current, own);
}

int k3s_prepare_run(const struct invocation *call)
{
	const struct k3s_server k3s = k3s_server_of("k3s");
	struct k3s_verdict verdict;
	int status;

	(void)call;
	if (!upkeep_begin(&status))
		return status;
	verdict = k3s_guard_judge(&k3s);
	if (verdict.course == K3S_MUST_NOT_START)
		return refuse(verdict.cause, verdict.remedy);
	if (verdict.course == K3S_HAS_LEFT) {
		puts("kedge: k3s has moved to a database of its own, so kedge no longer looks "
		     "after it.");
		return unlink(K3S_GUARD_FILE)
			       ? verb_cannot(strerror(errno), "remove " K3S_GUARD_FILE)
			       : EXIT_OK;
	}
	if (verdict.course == K3S_MAY_REJOIN) {
		if (!copy_file(K3S_GUARD_FILE, K3S_CONFIG_DROP_IN, 0644) || !uses_kedge())
			return refuse("its datastore-endpoint cannot be restored",
				      "run `kedge setup k3s`");
		puts("kedge: restored " K3S_CONFIG_DROP_IN ", so that k3s rejoins its cluster.");
	}
	/* A run by hand must not hide a change from `kedge k3s renew`. */
	if (!user_path_exists(K3S_RUNNING_INPUTS) || getenv("RUNTIME_DIRECTORY")) {
		(void)write_json(K3S_RUNNING_INPUTS, k3s_start_inputs());
		unlink(K3S_WITHHELD_FILE);
	}
	return uses_kedge() ? prepare_token(&k3s) : EXIT_OK;
}

int k3s_save_run(const struct invocation *call)
{
	const struct k3s_server k3s = k3s_server_of("k3s");
	int status;
	bool ok;

	(void)call;
	if (!upkeep_begin(&status) || !uses_kedge())
		return status;
	ok = upkeep_keep_server_token(&k3s) && write_json(K3S_SAVED_SETTINGS, k3s_user_config());
	if (user_path_exists(K3S_REGISTRIES))
		ok &= copy_file(K3S_REGISTRIES, K3S_SAVED_REGISTRIES, 0600);
	else
		unlink(K3S_SAVED_REGISTRIES);
	return ok ? EXIT_OK : EXIT_FAILED;
}
