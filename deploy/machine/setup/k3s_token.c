/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/k3s_token.h"

#include "deploy/machine/doctor/cluster_facts.h"
#include "shim/base/encoding.h"
#include "shim/base/input.h"
#include "shim/base/plain.h"
#include "shim/base/slice.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "sync/core/object/object_json.h"

#include <errno.h>
#include <openssl/rand.h>
#include <string.h>

#define RANDOM_BYTES 32
#define PASS_IT \
	"Pass your copy of the cluster's file /var/lib/rancher/k3s/server/token with " \
	"--k3s-token-file"

/* Accepts white space around the token. */
static bool read_token(const char *path, char token[HOST_VALUE_BYTES])
{
	struct buffer contents = BUFFER_INIT(HOST_VALUE_BYTES - 1);
	int error = small_file_take(input_open(path, INPUT_WAIT_MS), &contents);
	char text[HOST_VALUE_BYTES] = "", more;
	bool is_text = !error && encoding_decode(&contents);

	memcpy(text, buffer_bytes(&contents).data, contents.size);
	is_text = is_text && strlen(text) == contents.size;
	buffer_fini(&contents);
	if (error)
		return setup_fail("cannot read the k3s token from %s: %s", path, strerror(error));
	if (!is_text || sscanf(text, "%1023s %c", token, &more) != 1 ||
	    plain_acts(bytes_of_string(token)))
		return setup_fail("%s must contain only the k3s token, as one word in UTF-8", path);
	return true;
}

static bool read_cluster(const struct setup *setup, struct cluster_facts *ret_facts)
{
	const struct service_user user = service_user_find(NULL, setup->config.data_dir);

	return cluster_facts_read(setup->config.data_dir, NULL, &user, ret_facts);
}

/* After `k3s token rotate` or the restore of a snapshot, the cluster needs another token. */
static void follow_datastore(const struct setup *setup, struct machine_plan *plan)
{
	struct cluster_facts facts;

	if (read_cluster(setup, &facts) &&
	    !k3s_token_has_hash(plan->k3s_token, facts.k3s_token_hash))
		(void)k3s_token_find(&plan->k3s, facts.k3s_token_hash, plan->k3s_token);
}

bool k3s_token_choose(const struct setup *setup, struct machine_plan *plan)
{
	const char *given = invocation_text(setup->call, "--k3s-token-file");
	const bool has_file = user_path_exists(K3S_TOKEN_FILE);
	char present[HOST_VALUE_BYTES] = "";
	uint8_t random[RANDOM_BYTES];

	if (!has_file)
		(void)k3s_read_token(&plan->k3s, present);
	else if (!read_token(K3S_TOKEN_FILE, present))
		return false;
	snprintf(plan->k3s_token, sizeof(plan->k3s_token), "%s",
		 plan->setup_token ? object_json_text(plan->setup_token, "k3s-token") : present);
	if (given && !read_token(given, plan->k3s_token))
		return false;
	if (!given)
		follow_datastore(setup, plan);
	if (!plan->k3s_token[0] && plan->replaces_site)
		return setup_fail(
			"a machine that replaces a site needs the site's k3s token. " PASS_IT);
	if (!plan->k3s_token[0] && plan->member.index)
		return setup_fail(
			"the second machine of a pair needs the k3s token of the first. Repeat the "
			"command with the token from that machine, or with --k3s-token-file");
	if (!plan->k3s_token[0] && plan->options.virtual_ip) {
		if (RAND_bytes(random, sizeof(random)) != 1)
			return setup_fail("cannot generate a random number");
		slice_hex(random, sizeof(random), plan->k3s_token);
	}
	plan->uses_token_file = has_file || strcmp(plan->k3s_token, present) != 0;
	return k3s_token_verify(setup, plan);
}

/* If the datastore cannot be read now, k3s itself reports a wrong token when it starts. */
bool k3s_token_verify(const struct setup *setup, const struct machine_plan *plan)
{
	struct cluster_facts facts;

	if (!read_cluster(setup, &facts) || !facts.k3s_token_hash[0] ||
	    k3s_token_has_hash(plan->k3s_token, facts.k3s_token_hash))
		return true;
	return setup_fail("the datastore has a k3s cluster whose keys are encrypted with another "
			  "k3s token. " PASS_IT);
}

bool k3s_token_write(struct setup *setup, const struct machine_plan *plan)
{
	char line[HOST_VALUE_BYTES + 1], old[HOST_VALUE_BYTES + 1];

	snprintf(line, sizeof(line), "%s\n", plan->k3s_token);
	if (!plan->uses_token_file ||
	    (small_file_read(K3S_TOKEN_FILE, old, sizeof(old)) > 0 && !strcmp(old, line)))
		return true;
	setup_say(setup, SETUP_CHANGES, "Write " K3S_TOKEN_FILE "%s.",
		  user_path_exists(K3S_TOKEN_FILE)
			  ? ", and keep the old file as k3s-token.replaced-N"
			  : "");
	if (setup->is_dry_run)
		return true;
	if (user_path_exists(K3S_TOKEN_FILE) && !user_path_set_aside(K3S_TOKEN_FILE))
		return setup_fail("cannot rename " K3S_TOKEN_FILE ": %s", strerror(errno));
	return setup_write_file(K3S_TOKEN_FILE, bytes_of_string(line), 0600);
}
