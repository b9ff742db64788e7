/* SPDX-License-Identifier: Apache-2.0 */
/* tls_files.c - certificate, key, CA and revocation list: read at the start, and again when they
 * change.  A thread aside does it, for a mount may hang and a FIFO may have no writer. */
#include "shim/net/tls_internal.h"

#include "shim/base/log.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>

#define FIRST_LOOK_MS 5000
#define LOOK_MS 100 /* for a new connection to see what changed; all others wait for it */

/* In the order of the server's liking; the wire form of ALPN. */
static const uint8_t alpn_offer[] = "\x02h2\x08http/1.1";

/* The oldest entry is the cause, the newer ones are who passed it on. */
void tls_take_error(char *text, size_t text_bytes)
{
	unsigned long code = ERR_peek_error();
	const char *reason = code ? ERR_reason_error_string(code) : NULL;

	if (ERR_SYSTEM_ERROR(code))
		reason = strerror(ERR_GET_REASON(code));
	else if (ERR_GET_LIB(code) == ERR_LIB_SSL &&
		 ERR_GET_REASON(code) == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
		reason = "tls: client didn't provide a certificate"; /* Go's words */
	else if (ERR_GET_LIB(code) == ERR_LIB_PEM && ERR_GET_REASON(code) == PEM_R_NO_START_LINE)
		reason = "the file has no -----BEGIN line. It must be PEM, saved as UTF-8 (the > "
			 "operator of PowerShell writes UTF-16)";
	snprintf(text, text_bytes, "%s", reason ? reason : "unknown TLS error");
	ERR_clear_error();
}

/* --- watching files --------------------------------------------------------------------------- */

/* Whether the file differs from what was seen last; remembers what it sees.  Its look is taken
 * before it is read, so that a change in between is found at the next call. */
static bool file_has_changed(struct tls_file *file)
{
	const struct stat before = file->seen, *now = &file->seen;

	if (!file->path)
		return false;
	if (stat(file->path, &file->seen))
		file->seen = (struct stat){0};
	return now->st_mtim.tv_sec != before.st_mtim.tv_sec ||
	       now->st_mtim.tv_nsec != before.st_mtim.tv_nsec ||
	       now->st_ctim.tv_sec != before.st_ctim.tv_sec ||
	       now->st_ctim.tv_nsec != before.st_ctim.tv_nsec || now->st_size != before.st_size ||
	       now->st_dev != before.st_dev || now->st_ino != before.st_ino;
}

/* --- one SSL_CTX per set of files ------------------------------------------------------------- */

static int on_alpn(SSL *ssl, const uint8_t **out, uint8_t *out_size, const uint8_t *in,
		   unsigned in_size, void *context)
{
	uint8_t *chosen = NULL;

	(void)ssl;
	(void)context;
	if (SSL_select_next_proto(&chosen, out_size, alpn_offer, sizeof(alpn_offer) - 1, in,
				  in_size) != OPENSSL_NPN_NEGOTIATED)
		return SSL_TLSEXT_ERR_ALERT_FATAL;
	*out = chosen;
	return SSL_TLSEXT_ERR_OK;
}

void tls_set_options(SSL_CTX *ssl)
{
	/* No resumption: neither tickets nor a cache, because a resumed session would pass by the
	 * revocation list; gRPC clients keep their connections and do not miss it. */
	SSL_CTX_set_options(ssl, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION |
					 SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE |
					 SSL_OP_IGNORE_UNEXPECTED_EOF);
	SSL_CTX_set_num_tickets(ssl, 0);
	SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
	/* An idle connection gives its 34 KB of record buffers back. */
	SSL_CTX_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	SSL_CTX_set_alpn_select_cb(ssl, on_alpn, NULL);
}

/* Says what could not be done with which file. */
static bool fail_file(char *problem, const char *what, const char *path)
{
	char reason[256];

	tls_take_error(reason, sizeof(reason));
	snprintf(problem, SERVER_PROBLEM_BYTES, "cannot use %s %.200s: %.200s", what, path, reason);
	return false;
}

/* OpenSSL would ask the terminal, and all clients would wait until somebody types. */
static int on_password(char *text, int text_bytes, int is_writing, void *was_asked)
{
	(void)text;
	(void)text_bytes;
	(void)is_writing;
	*(bool *)was_asked = true;
	return -1;
}

static bool load_key(SSL_CTX *ssl, const char *path, char *problem)
{
	bool was_asked = false;
	bool ok;

	SSL_CTX_set_default_passwd_cb(ssl, on_password);
	SSL_CTX_set_default_passwd_cb_userdata(ssl, &was_asked);
	ok = SSL_CTX_use_PrivateKey_file(ssl, path, SSL_FILETYPE_PEM) == 1;
	SSL_CTX_set_default_passwd_cb_userdata(ssl, NULL);
	if (ok || !was_asked)
		return ok || fail_file(problem, "the private key (--key-file)", path);
	ERR_clear_error();
	snprintf(problem, SERVER_PROBLEM_BYTES,
		 "cannot use the private key (--key-file) %.200s: it is protected by a password. "
		 "Decrypt it with `openssl pkey -in FILE -out NEW`, and make the new file readable "
		 "only by the server's user",
		 path);
	return false;
}

static bool load_files(const struct tls_context *context, SSL_CTX *ssl, char *problem)
{
	STACK_OF(X509_NAME) * names;

	if (SSL_CTX_use_certificate_chain_file(ssl, context->files.cert.path) != 1)
		return fail_file(problem, "the certificate (--cert-file)",
				 context->files.cert.path);
	if (!load_key(ssl, context->files.key.path, problem))
		return false;
	if (SSL_CTX_check_private_key(ssl) != 1)
		return fail_file(problem, "the private key (--key-file) with --cert-file",
				 context->files.key.path);
	if (!context->is_client_cert_needed)
		return true;
	SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
	SSL_CTX_set_cert_verify_callback(ssl, tls_verify_client, NULL);
	if (!context->files.ca.path)
		return SSL_CTX_set_default_verify_paths(ssl) == 1;
	if (SSL_CTX_load_verify_file(ssl, context->files.ca.path) != 1)
		return fail_file(problem, "the CA (--trusted-ca-file)", context->files.ca.path);
	names = SSL_load_client_CA_file(context->files.ca.path);
	if (!names)
		return fail_file(problem, "the CA (--trusted-ca-file)", context->files.ca.path);
	SSL_CTX_set_client_CA_list(ssl, names);
	return true;
}

static SSL_CTX *make_ssl(struct tls_context *context, char *problem)
{
	SSL_CTX *ssl = SSL_CTX_new(TLS_server_method());

	snprintf(problem, SERVER_PROBLEM_BYTES, "cannot set up TLS");
	if (!ssl)
		return NULL;
	tls_set_options(ssl);
	SSL_CTX_set_app_data(ssl, context);
	if (SSL_CTX_set_min_proto_version(ssl, context->min_version) == 1 &&
	    SSL_CTX_set_max_proto_version(ssl, context->max_version) == 1 &&
	    (!context->ciphers || SSL_CTX_set_cipher_list(ssl, context->ciphers) == 1) &&
	    (!context->suites || SSL_CTX_set_ciphersuites(ssl, context->suites) == 1) &&
	    load_files(context, ssl, problem))
		return ssl;
	SSL_CTX_free(ssl);
	return NULL;
}

/* --- on the thread aside ---------------------------------------------------------------------- */

/* Makes the next look repeat a load that did not fail because of a file's contents. */
static void retry_if_transient(struct tls_file *file)
{
	if (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == EIO)
		file->seen = (struct stat){0};
}

static void read_revocations(struct tls_files *files)
{
	tls_free_revocations(files->revocations);
	errno = 0;
	files->revocations = tls_load_revocations(files->crl.path);
	if (!files->revocations)
		retry_if_transient(&files->crl);
	files->has_revocations = true;
}

static int64_t seconds_of(const X509 *certificate, const ASN1_TIME *(*get)(const X509 *))
{
	struct tm time = {0};
	int64_t seconds = 0;

	if (certificate && ASN1_TIME_to_tm(get(certificate), &time) == 1)
		seconds = timegm(&time);
	return seconds > 0 ? seconds : 0;
}

/* The CA is the one that its file begins with, which an SSL_CTX does not remember. */
static void read_expiry(struct tls_files *files)
{
	FILE *file = files->ca.path ? fopen(files->ca.path, "re") : NULL;
	X509 *ca = file ? PEM_read_X509(file, NULL, NULL, NULL) : NULL;

	files->expiry.certificate_s =
		seconds_of(SSL_CTX_get0_certificate(files->ssl), X509_get0_notAfter);
	files->expiry.begin_s =
		seconds_of(SSL_CTX_get0_certificate(files->ssl), X509_get0_notBefore);
	files->expiry.ca_s = seconds_of(ca, X509_get0_notAfter);
	X509_free(ca);
	if (file)
		fclose(file);
	ERR_clear_error();
}

static void look(void *argument)
{
	struct tls_context *context = argument;
	struct tls_files *files = &context->files;
	bool has_changed = !context->ssl;

	/* All are looked at, since the look is remembered. */
	has_changed |= file_has_changed(&files->cert);
	has_changed |= file_has_changed(&files->key);
	has_changed |= file_has_changed(&files->ca);
	if (file_has_changed(&files->crl) || (files->crl.path && !context->ssl))
		read_revocations(files);
	if (!has_changed)
		return;
	SSL_CTX_free(files->ssl);
	errno = 0;
	files->ssl = make_ssl(context, files->problem);
	files->has_failed = !files->ssl;
	if (files->ssl)
		read_expiry(files);
	else
		retry_if_transient(&files->cert);
}

/* --- and back --------------------------------------------------------------------------------- */

static void take_revocations(struct tls_context *context)
{
	struct tls_files *files = &context->files;

	if (!files->has_revocations)
		return;
	tls_free_revocations(context->revocations);
	context->revocations = files->revocations;
	files->revocations = NULL;
	files->has_revocations = false;
	context->has_new_revocations = true;
}

static void take_ssl(struct tls_context *context)
{
	SSL_CTX_free(context->ssl); /* sessions under way hold their own reference */
	context->ssl = context->files.ssl;
	context->expiry = context->files.expiry;
	context->files.ssl = NULL;
}

void tls_context_refresh(struct tls_context *context)
{
	struct tls_files *files = &context->files;

	if (!aside_run(files->aside, LOOK_MS)) {
		if (!files->is_late)
			log_warn("timed out checking the TLS files, so their disk may be hung; "
				 "keeping the loaded certificates");
		files->is_late = true;
		return;
	}
	files->is_late = false;
	if (files->has_revocations && !files->revocations)
		log_warn("cannot read the revocation list, refusing all clients",
			 LOG_STRING("crl-file", files->crl.path));
	take_revocations(context);
	if (files->has_failed)
		log_warn("cannot reload the TLS files; keeping the previous certificate",
			 LOG_STRING("error", files->problem));
	files->has_failed = false;
	if (!files->ssl)
		return;
	log_info("reloaded TLS files", LOG_STRING("cert-file", files->cert.path),
		 LOG_STRING("key-file", files->key.path));
	take_ssl(context);
}

bool tls_context_look(struct tls_context *context)
{
	bool is_new;

	if (!context->files.crl.path)
		return false;
	tls_context_refresh(context);
	is_new = context->has_new_revocations;
	context->has_new_revocations = false;
	return is_new;
}

struct server_expiry tls_context_expiry(struct tls_context *context)
{
	if (context->files.aside)
		tls_context_refresh(context);
	return context->expiry;
}

/* --- life ------------------------------------------------------------------------------------- */

enum err tls_files_open(struct tls_context *context, char *problem)
{
	struct tls_files *files = &context->files;
	enum err e = aside_new(look, context, &files->aside);

	if (e)
		return e;
	if (!aside_run(files->aside, FIRST_LOOK_MS))
		return server_refuse(
			problem,
			"cannot read the TLS files: the read timed out. Check for a hung disk or a "
			"pipe without a writer [key: %.150s, cert: %.150s]",
			files->key.path, files->cert.path);
	if (files->has_failed)
		return server_refuse(problem, "%s", files->problem);
	take_ssl(context);
	take_revocations(context);
	if (!files->crl.path || context->revocations)
		return ERR_OK;
	return server_refuse(
		problem,
		"cannot read the revocation list (--client-crl-file) %.300s: it must be a CRL in "
		"PEM or DER form",
		files->crl.path);
}

bool tls_files_close(struct tls_context *context)
{
	struct tls_files *files = &context->files;

	if (!aside_free(files->aside))
		return false;
	SSL_CTX_free(files->ssl);
	tls_free_revocations(files->revocations);
	return true;
}
