/* SPDX-License-Identifier: Apache-2.0 */
/* cert_dir.h - the certificates of --cert-dir, which a server makes for itself and its clients.
 *
 * A folder of PEM files: ca.crt signs server.crt and client.crt, and the key of each lies beside
 * it.  Whoever has ca.crt, client.crt and client.key is let in.
 * Missing files are created, and server.crt is renewed with the same key when it lacks one of its
 * names.  Only a certificate that kedge issued is ever overwritten.  Any other certificate and its
 * key are left alone, as are files that cannot be opened.  A corrupt file, or a key that has to be
 * replaced, is first renamed to NAME.replaced-N.
 * The certificates are valid from 1970 and never expire: an unattended machine must not lose its
 * cluster to a date, and a user who can read client.key there can also read the database.
 * Errors: in problem, as of tls.h.  Limits: none of its own. */
#ifndef SHIM_NET_CERT_DIR_H
#define SHIM_NET_CERT_DIR_H

#include "shim/net/server.h"

#define CERT_DIR_CERT "server.crt"
#define CERT_DIR_KEY "server.key"
#define CERT_DIR_CA "ca.crt"

/* Hosts (NULL-terminated) are those that clients are told; this machine's own are added. */
enum err cert_dir_make(const char *folder, const char *const *hosts,
		       char problem[SERVER_PROBLEM_BYTES]);

/* Whether ca.crt is missing although the certificates that it signed are still there. */
bool cert_dir_has_lost_ca(const char *folder);

/* Whether kedge generated NAME.crt.  The name is "ca", "server" or "client". */
bool cert_dir_is_generated(const char *directory, const char *name);

/* A client certificate besides client.crt. */
struct cert_dir_client {
	const char *name; /* of its files; NULL ends a list */
	const char *common_name;
	const char *organization; /* NULL: none */
};

/* cert_dir_make(), which also keeps these certificates. */
enum err cert_dir_make_for(const char *folder, const char *const *hosts,
			   const struct cert_dir_client *clients,
			   char problem[SERVER_PROBLEM_BYTES]);

/* The certificates that a start would write; zeroed at first. */
struct cert_dir_plan {
	bool ca;
	bool server;
	bool client;
};

/* Without a plan, this is cert_dir_make().  With one, it fills in the plan and writes nothing. */
enum err cert_dir_prepare(const char *folder, const char *const *hosts, struct cert_dir_plan *plan,
			  char problem[SERVER_PROBLEM_BYTES]);

#endif
