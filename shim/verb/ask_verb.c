/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/verb/verb.h"

#include "shim/base/exit.h"
#include "shim/config/flag.h"
#include "shim/program/control.h"
#include "shim/serve/waits.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SERVICE_DATA_DIR "/var/lib/kedge/data" /* of the service that is installed */

static const struct {
	const char *verb;
	const char *usage;
} usages[] = {
	{"pause",
	 "  kedge pause [--site NAME]\n"
	 "      Ends the link (on a hub, that of NAME) until it is resumed, over restarts too.\n"},
	{"resume",
	 "  kedge resume [--hold] [--site NAME]\n"
	 "      Links again.  --hold: what the other side wrote meanwhile waits here, until\n"
	 "      `kedge pending approve`.\n"},
	{"token", "  kedge token [--site NAME]\n"
		  "      Prints a word for all that this side knows.\n"},
	{"wait", WAIT_USAGE},
	{"trace",
	 "  kedge trace\n"
	 "      Tells each message between this site and others, and each row that is written\n"
	 "      here, until Ctrl-C.  Names of keys are in it, values are not.\n"},
	{"diff",
	 "  kedge diff --peer [NAME] [--namespace NS] [--kind RESOURCE] [--limit N]"
	 " [--full]\n"
	 "      What this side would change at the other one, and what waits here, by object\n"
	 "      and field.\n"},
	{"status",
	 "  kedge status\n"
	 "      Revision and size, and each site that this one talks to: connected or not,\n"
	 "      how far behind, what is in conflict or held.\n"},
	{"peers", "  kedge peers\n"
		  "      Each link with its figures.\n"},
	{"conflicts", "  kedge conflicts list [--namespace NS] [--kind RESOURCE] [--all] [--limit "
		      "N] [--from MARK]\n"
		      "      What was written at two sites while they could not hear each other.\n"
		      "  kedge conflicts show KEY [--full]\n"
		      "      Every value that is kept, and which one is shown.\n"
		      "  kedge conflicts explain KEY\n"
		      "      Why that one is shown, and what ends the conflict.\n"
		      "  kedge conflicts resolve KEY --take SITE[@REVISION] [--column COLUMN]\n"
		      "      Takes the values of SITE.\n"
		      "  kedge conflicts restore ID\n"
		      "      Puts a value back that was overruled.\n"
		      "  At a hub: --site NAME.  Without it lists are of all sites.\n"},
	{"pending",
	 "  kedge pending list [--namespace NS] [--kind RESOURCE] [--limit N] [--from MARK]\n"
	 "      What came from another site and is not shown here yet.\n"
	 "  kedge pending diff KEY [--full]\n"
	 "      What approving it would change.\n"
	 "  kedge pending approve KEY | --all [--namespace NS] [--kind RESOURCE]\n"
	 "      Shows it to clients here; of a namespace, what is in it, too.\n"
	 "  kedge pending reject KEY | --all [--namespace NS] [--kind RESOURCE]\n"
	 "      Keeps what clients see here, and writes it as the newest for all sites.\n"
	 "  At a hub: --site NAME.  Without it lists are of all sites.\n"},
};

static void print_usage(const char *verb)
{
	for (size_t i = 0; i < sizeof(usages) / sizeof(*usages); i++)
		if (!strcmp(usages[i].verb, verb))
			printf("Usage:\n%s", usages[i].usage);
	printf("\n  --data-dir DIR         the folder of the kedge that is asked\n"
	       "  --control-socket FILE  or its socket, where that is not in DIR\n"
	       "  --output json          for programs\n"
	       "Without the first two: $KEDGE_CONTROL_SOCKET, then $ETCD_DATA_DIR, "
	       "else\n" DEFAULT_DATA_DIR
	       " here, and where no server is there, the service's " SERVICE_DATA_DIR ".\n");
}

struct asking {
	const char *data_dir;
	const char *socket;
	char *words[CONTROL_WORDS_MAX];
	int word_count;
};

static bool sort_out(int count, char **words, struct asking *asking)
{
	const struct flag flags[] = {{"--data-dir", .value = &asking->data_dir},
				     {"--control-socket", .value = &asking->socket},
				     {0}};

	for (int i = 0; i < count; i++) {
		if (flag_take(count, words, &i, flags))
			continue;
		if (asking->word_count == CONTROL_WORDS_MAX) {
			fprintf(stderr, "kedge: more than %d words\n", CONTROL_WORDS_MAX);
			return false;
		}
		asking->words[asking->word_count++] = words[i];
	}
	return true;
}

/* Of a server started by hand in this folder, else of the service, where there is one. */
static const char *default_data_dir(void)
{
	if (access(DEFAULT_DATA_DIR "/" CONTROL_SOCKET_NAME, F_OK) &&
	    !access(SERVICE_DATA_DIR "/" CONTROL_SOCKET_NAME, F_OK))
		return SERVICE_DATA_DIR;
	return DEFAULT_DATA_DIR;
}

int ask_main(int word_count, char **words)
{
	struct asking asking = {0};
	char path[4096];

	if (verb_wants_help(word_count - 1, words + 1)) { /* nobody needs to answer for that */
		print_usage(words[0]);
		return EXIT_OK;
	}
	if (!sort_out(word_count, words, &asking))
		return EXIT_USAGE;
	if (!asking.socket && !asking.data_dir)
		asking.socket = getenv("KEDGE_CONTROL_SOCKET");
	if (!asking.data_dir)
		asking.data_dir = getenv("ETCD_DATA_DIR");
	if (asking.socket)
		snprintf(path, sizeof(path), "%s", asking.socket);
	else
		snprintf(path, sizeof(path), "%s/%s",
			 asking.data_dir ? asking.data_dir : default_data_dir(),
			 CONTROL_SOCKET_NAME);
	return control_ask(path, asking.words, asking.word_count);
}
