/* SPDX-License-Identifier: Apache-2.0 */
/* config_environment.c - the options as variables, and variables that only look like one. */
#include "shim/app/config/config_internal.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define VARIABLE_BYTES 96 /* of a name; options have shorter ones */

static const char *const prefixes[] = {"ETCD_", "KEDGE_"};

/* Of other verbs, of etcd's images, and of those who start an etcd; and what is secret, which no
 * flag or file should show (shim/app/serve/hosting.c). */
static const char *const known[] = {"ETCD_CONFIG_FILE",	     "ETCD_VERSION",
				    "ETCD_UNSUPPORTED_ARCH", "KEDGE_CONTROL_SOCKET",
				    "ETCD_SYNC_ETCD_USER",   "ETCD_SYNC_ETCD_PASSWORD",
				    "KEDGE_CHECK_DIR"};

#define COUNT(array) (sizeof(array) / sizeof *(array))

const char *config_environment_find(char *const *environment, const char *name)
{
	size_t length = strlen(name);

	for (; environment && *environment; environment++) {
		if (!strncmp(*environment, name, length) && (*environment)[length] == '=')
			return *environment + length + 1;
	}
	return NULL;
}

static void take_variable(struct config *config, const char *flag, char *const *environment,
			  struct findings *findings)
{
	const struct option *option = config_find(flag);
	struct written written = {.name = flag, .origin.from = CONFIG_FROM_VARIABLE};
	enum config_from from =
		option ? config->origins[option - config_options].from : CONFIG_FROM_DEFAULT;
	char name[VARIABLE_BYTES];

	/* A flag wins, whether it is on the command line or in FLAGS_VARIABLE of a file. */
	if (from == CONFIG_FROM_FLAG || from == CONFIG_FROM_FILE)
		return;
	config_variable(flag, name, sizeof(name));
	written.value = config_environment_find(environment, name);
	if (written.value && *written.value)
		config_set(config, &written, findings);
}

void config_take_variables(struct config *config, char *const *environment,
			   struct findings *findings)
{
	for (size_t i = 0; i < CONFIG_NAME_COUNT; i++)
		take_variable(config, config_names[i].flag, environment, findings);
}

/* --- names that mean nothing ------------------------------------------------------------------ */

static bool is_known(const char *name)
{
	char variable[VARIABLE_BYTES];

	for (size_t i = 0; i < COUNT(known); i++)
		if (!strcmp(name, known[i]))
			return true;
	for (size_t i = 0; i < CONFIG_NAME_COUNT; i++) {
		config_variable(config_names[i].flag, variable, sizeof(variable));
		if (!strcmp(name, variable))
			return true;
	}
	return false;
}

/* Kubernetes gives each container ETCD_SERVICE_HOST, ETCD_PORT_2379_TCP_ADDR and so on where a
 * Service is called etcd. */
static bool is_of_a_service(const char *name, const char *value)
{
	const char *port = strstr(name, "_PORT_");

	return strstr(name, "_SERVICE_HOST") || strstr(name, "_SERVICE_PORT") ||
	       (port && isdigit((unsigned char)port[6])) ||
	       (strcspn(value, ":") == 3 && !strncmp(value + 3, "://", 3));
}

/* The name behind its prefix; NULL: it has no prefix of ours. */
static const char *without_prefix(const char *name)
{
	for (size_t i = 0; i < COUNT(prefixes); i++)
		if (!strncasecmp(name, prefixes[i], strlen(prefixes[i])))
			return name + strlen(prefixes[i]);
	return NULL;
}

bool config_suggest_variable(const char *name, char *mend, size_t mend_bytes)
{
	char flag[VARIABLE_BYTES], right[VARIABLE_BYTES];
	const char *nearest, *rest = without_prefix(name);
	size_t i = 0;

	if (!rest || is_known(name))
		return false;
	for (; rest[i] && i + 1 < sizeof(flag); i++)
		flag[i] = rest[i] == '_' ? '-' : (char)tolower((unsigned char)rest[i]);
	flag[i] = 0;
	nearest = config_nearest(flag);
	if (!nearest)
		return false;
	config_variable(nearest, right, sizeof(right));
	snprintf(mend, mend_bytes, "did you mean %s?", right);
	return true;
}

static void look_at_name(const char *variable, struct findings *findings)
{
	const char *equals = strchr(variable, '=');
	char name[VARIABLE_BYTES],
		mend[VARIABLE_BYTES + 32] = "see `kedge serve --help` for the list of options";

	if (!equals || !equals[1])
		return;
	snprintf(name, sizeof(name), "%.*s", (int)(equals - variable), variable);
	if (!without_prefix(name) || is_known(name) || is_of_a_service(name, equals + 1))
		return;
	config_suggest_variable(name, mend, sizeof(mend));
	findings_add(findings, &(struct finding){
				       .level = FINDING_WARNING,
				       .where = name,
				       .text = "this variable matches no option and is ignored",
				       .mend = mend,
			       });
}

void config_load_environment(struct config *config, char *const *environment,
			     struct findings *findings)
{
	config_take_variables(config, environment, findings);
	for (; environment && *environment; environment++)
		look_at_name(*environment, findings);
}
