/* SPDX-License-Identifier: Apache-2.0 */
/* link_rig.h - two ends of links in one process: certificates made here, a loop, and a proxy that
 * can stop working.
 *
 * Threads: the tests run on the main thread, the links on the loop's; rig_call() runs a function on
 * it and waits, rig_wait() waits until a condition holds, which is looked at on the loop. */
#ifndef TESTS_UNIT_LINK_LINK_RIG_H
#define TESTS_UNIT_LINK_LINK_RIG_H

#include "sync/link/link.h"

#include <openssl/evp.h>
#include <openssl/x509.h>
#include <pthread.h>
#include <stdatomic.h>

struct authority { /* a CA */
	EVP_PKEY *key;
	X509 *certificate;
	long serial; /* given out last */
};

void authority_init(struct authority *authority, const char *name);
void authority_fini(struct authority *authority);
/* dns: a name beside the common name, or NULL. */
struct link_credentials authority_issue(struct authority *authority, const char *name,
					const char *dns);
char *authority_pem(const struct authority *authority);
struct link_credentials credentials_copy(const struct link_credentials *of);
void credentials_fini(struct link_credentials *credentials);

struct rig {
	struct loop *loop;
	struct loop_timer keep;
};

void rig_start(struct rig *rig);
void rig_stop(struct rig *rig);
void rig_call(struct rig *rig, void (*fn)(void *context), void *context);
/* Fails the test when it does not hold within the time. */
void rig_wait(struct rig *rig, bool (*holds)(void *context), void *context, int timeout_ms);

#define SITE_KEEPS 64
#define SITE_OWES 16 /* enrolments that fill a hub when each is as long as it may be */

struct site { /* a daemon's links and what they told it; the loop's, but credentials */
	struct rig *rig;
	struct links *links;
	struct links_config config;
	const char *hubs[4];
	pthread_mutex_t lock;
	struct link_credentials credentials; /* under lock */
	int handshakes;			     /* how often they were asked for; under lock */

	struct link *link; /* the newest that is up, or NULL */
	int ups, downs, admits, enrols;
	struct link_peer peer;	   /* that was asked about last */
	const char *refusal;	   /* NULL: all are admitted */
	enum link_verdict verdict; /* of that refusal */
	bool is_revoked;	   /* at the last `state` event */
	char why[LINK_PROBLEM_BYTES];
	char state[LINK_PROBLEM_BYTES];
	char state_hub[LINK_ADDRESS_BYTES];
	size_t received; /* messages */
	size_t received_bytes;
	uint64_t received_hash;	  /* over all bytes in order */
	size_t sizes[SITE_KEEPS]; /* of the first messages */
	bool echoes;
	bool keeps_owing; /* enrolments are not answered at once */
	struct link_reply *owed[SITE_OWES];
	int owed_count;
	bool is_stopped;
};

/* Takes the credentials over; site_listens: on a port of its own choice. */
void site_init(struct site *site, struct rig *rig, struct link_credentials credentials);
void site_dials(struct site *site, const char *hub);
void site_start(struct site *site, bool listens);
void site_start_at(struct site *site, const char *listen);
void site_stop(struct site *site);
void site_stopped(void *context); /* for links_stop() */
void site_set_credentials(struct site *site, struct link_credentials credentials);
int site_port(const struct site *site);
uint64_t hash_more(uint64_t hash, const void *data, size_t size);

/* Between a dialler and a hub. */
struct proxy {
	int listener;
	int port;
	int target;
	int stop[2];
	pthread_t thread;
	atomic_bool is_stuck; /* passes nothing on any more, says nothing about it */
	atomic_ullong bytes_up, bytes_down;
};

void proxy_start(struct proxy *proxy, int target_port);
void proxy_stop(struct proxy *proxy);

#endif
