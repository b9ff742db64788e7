/* SPDX-License-Identifier: Apache-2.0 */
/* tls_internal.h - what tls.c (sessions) and the other tls_*.c (contexts) share, nobody else. */
#ifndef SHIM_NET_TLS_INTERNAL_H
#define SHIM_NET_TLS_INTERNAL_H

#include "shim/base/aside.h"
#include "shim/net/tls.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#define TLS_NAMES_MAX 64 /* of --client-cert-allowed-hostname and -cn each */

/* A comma list of names that a client's certificate may have; empty: any. */
struct tls_names {
	char *text; /* cut at its commas */
	const char *name[TLS_NAMES_MAX];
	size_t count;
};

/* One file, and what it looked like when it was last read or tried. */
struct tls_file {
	char *path; /* NULL: not configured */
	struct stat seen;
};

/* Paths stay as they are; the rest belongs to the thread aside while it looks, see aside.h. */
struct tls_files {
	struct aside *aside;
	bool is_late; /* ... and the log says so; the loop's */
	struct tls_file cert;
	struct tls_file key;
	struct tls_file ca;
	struct tls_file crl;

	/* What it found, for the loop to take. */
	SSL_CTX *ssl;
	struct server_expiry expiry; /* of that */
	STACK_OF(X509_CRL) * revocations;
	bool has_revocations; /* read anew, NULL where they cannot be read */
	bool has_failed;
	char problem[SERVER_PROBLEM_BYTES];
};

struct tls_context {
	SSL_CTX *ssl;			     /* in service */
	struct server_expiry expiry;	     /* of that */
	SSL_CTX *(*next_ssl)(void *context); /* see tls_config; then there are no files */
	void *next_ssl_context;
	struct tls_files files;
	STACK_OF(X509_CRL) * revocations; /* NULL when the file cannot be read */
	bool has_new_revocations;	  /* since tls_context_look() */
	bool is_client_cert_needed;
	int min_version;
	int max_version; /* 0: newest */
	char *ciphers;	 /* TLS 1.2, OpenSSL's names; NULL: its defaults */
	char *suites;	 /* TLS 1.3, NULL: its defaults */
	struct tls_names hostnames;
	struct tls_names common_names;
	BIO_METHOD *bio_method;
};

/* --- tls.c ------------------------------------------------------------------------------------ */
enum err tls_bio_method_new(BIO_METHOD **ret_method);
/* Remembers for the log whose certificate did not pass. */
void tls_session_refuse(struct tls_session *session, X509 *certificate);

/* --- tls_files.c ------------------------------------------------------------------------------ */
enum err tls_files_open(struct tls_context *context, char *problem);
/* False: a look at them hangs, and the context must stay. */
bool tls_files_close(struct tls_context *context);
/* Reads again what has changed; called for each new session. */
void tls_context_refresh(struct tls_context *context);

/* --- tls_verify.c ----------------------------------------------------------------------------- */
/* Judges a client: its chain, the revocation list, the allowed host names.  Takes the place of
 * OpenSSL's verification. */
int tls_verify_client(X509_STORE_CTX *asked, void *unused);
bool tls_lists_as_revoked(const struct tls_context *context, X509 *certificate);
/* Of all that the client sent; NULL where the list is not there or names none. */
X509 *tls_find_revoked(const struct tls_context *context, STACK_OF(X509) * sent);
/* PEM or DER, one list or several; NULL when there is none that can be read. */
STACK_OF(X509_CRL) * tls_load_revocations(const char *path);
void tls_free_revocations(STACK_OF(X509_CRL) * revocations);

/* --- tls_ciphers.c ---------------------------------------------------------------------------- */
/* Turns IANA names into OpenSSL's two lists. */
enum err tls_map_ciphers(const char *names, struct tls_context *context, char *problem);

/* --- tls_auto.c ------------------------------------------------------------------------------- */
/* Makes cert.pem and key.pem in config->auto_tls_dir unless both are there. */
enum err tls_make_certificate(const struct tls_config *config, const char *const *hosts,
			      char *problem);
enum err tls_make_folders(const char *folder, const char *option, char *problem);
/* "OPTION: cannot WHAT PATH: why", by errno or else by OpenSSL. */
enum err tls_cannot(char *problem, const char *option, const char *what, const char *path);

/* Why OpenSSL failed, in words; clears its queue. */
void tls_take_error(char *text, size_t text_bytes);

#endif
