/* SPDX-License-Identifier: Apache-2.0 */
/* identity.h - site.pem, all that a site is in one file, and what a hub's answer makes of it.
 * Internal to sync/enrol.
 *
 * Lines of text, then the private key, the certificate, and the CAs, in PEM; tools that read PEM
 * skip the lines.
 * Ownership: identity_load(), identity_of_answer() .. identity_fini().  Errors: in problem[]. */
#ifndef SYNC_ENROL_IDENTITY_H
#define SYNC_ENROL_IDENTITY_H

#include "sync/enrol/join.h"
#include "sync/enrol/pair.h"

#define IDENTITY_FILE "site.pem"
#define HUB_SEEN_FILE "hub.seen" /* the serial number of its certificate (join.h) */

struct identity_file {
	struct enrol_identity about;
	struct pair pair; /* empty: there is no identity */
	X509 *ca[ENROL_CAS_MAX];
	size_t ca_count;
};

void identity_fini(struct identity_file *identity);
enum err identity_load(const char *folder, struct identity_file *ret_identity,
		       char problem[ENROL_PROBLEM_BYTES]);
/* Fills a zeroed identity, which needs identity_fini() even after a failure. */
bool identity_parse(struct bytes text, struct identity_file *identity);
enum err identity_save(const char *folder, const struct identity_file *identity,
		       char problem[ENROL_PROBLEM_BYTES]);
bool identity_print_ca(const struct identity_file *identity, struct buffer *pem);

/* Takes an answer for what it must be: a certificate of this key and name, by a CA of the answer;
 * and among those one that is known. */
struct identity_wanted {
	const char *name;
	EVP_PKEY *key; /* the identity gets a reference */
	X509 *const *ca;
	size_t ca_count;
};

enum err identity_of_answer(const struct identity_wanted *wanted, struct bytes answer,
			    struct identity_file *ret_identity, char problem[ENROL_PROBLEM_BYTES]);

#endif
