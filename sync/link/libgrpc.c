/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/libgrpc.h"

#include "shim/base/clock.h"
#include "shim/base/log.h"
#include "sync/core/limits.h"
#include "sync/link/abseil_log.h"

#include <assert.h>
#include <ctype.h>
#include <grpc/support/log.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define LOG_LINE_BYTES 1024
#define RECENT_WARNINGS 8 /* one failed handshake causes up to three */
#define HEX_DUMP_BYTES_MIN 4
#define SECRET_HEADER "Proxy-Authorization"

static atomic_bool logs_errors;
static pid_t first_user; /* the process in which gRPC was first started */

/* --- the log ---------------------------------------------------------------------------------- */

/* Limits the rate of warnings and drops repeats, because every retry causes the same messages.
 * They are compared only up to the time that gRPC appends to an error. */
static bool should_log(const char *text)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static int64_t minute, lines;		  /* under lock */
	static char recent[RECENT_WARNINGS][256]; /* under lock */
	static size_t count;			  /* under lock */
	int64_t now = clock_now_ns(&clock_system) / NS_PER_SECOND / 60;
	const char *stamp = strstr(text, "created_time:");
	char key[sizeof(*recent)];
	bool is_new;

	snprintf(key, sizeof(key), "%.*s", (int)(stamp ? (size_t)(stamp - text) : sizeof(key) - 1),
		 text);
	pthread_mutex_lock(&lock);
	if (minute != now) {
		minute = now;
		lines = 0;
	}
	is_new = lines < LINK_LOG_LINES_PER_MINUTE;
	for (size_t i = 0; is_new && i < RECENT_WARNINGS; i++)
		is_new = strcmp(recent[i], key) != 0;
	if (is_new) {
		lines++;
		memcpy(recent[count++ % RECENT_WARNINGS], key, sizeof(key));
	}
	pthread_mutex_unlock(&lock);
	return is_new;
}

static bool is_hex_dump(const char *text)
{
	for (int i = 0; i < HEX_DUMP_BYTES_MIN; i++, text += 3)
		if (!isxdigit((uint8_t)text[0]) || !isxdigit((uint8_t)text[1]) || text[2] != ' ')
			return false;
	return true;
}

/* gRPC prints channel arguments, which include the proxy's credentials.  With GRPC_TRACE, it also
 * dumps the data of its connections.  A message is cut where either begins. */
static void on_message(bool is_error, const char *file, int line, const char *message)
{
	char text[LOG_LINE_BYTES], *end = text;

	snprintf(text, sizeof(text), "%s", message);
	while (*end && !is_hex_dump(end) &&
	       strncasecmp(end, SECRET_HEADER, strlen(SECRET_HEADER)) != 0)
		end++;
	*end = 0;
	log_line(is_error && logs_errors && should_log(text) ? LOG_WARN : LOG_DEBUG, file, line,
		 "message from the gRPC library",
		 (const struct log_field[]){LOG_STRING("text", text), {.name = NULL}});
}

#ifndef HAVE_GRPC_ABSEIL_LOG
static void on_gpr_message(gpr_log_func_args *args)
{
	on_message(args->severity == GPR_LOG_SEVERITY_ERROR, args->file, args->line, args->message);
}
#endif

void libgrpc_log_errors(void)
{
	logs_errors = true;
}

/* --- the start -------------------------------------------------------------------------------- */

static void prepare(void)
{
	first_user = getpid();
#ifdef HAVE_GRPC_ABSEIL_LOG
	abseil_log_redirect(on_message);
#else
	gpr_set_log_function(on_gpr_message);
#endif
}

void libgrpc_start(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, prepare);
	assert(first_user == getpid());
	grpc_init();
}

/* --- TLS -------------------------------------------------------------------------------------- */

/* gRPC reads this variable once: in grpc_init() since 1.54, and earlier for its first connection.
 * Replacing the value of an existing variable does not disturb threads that read the environment.
 */
static void set_tls12_ciphers(void)
{
	setenv("GRPC_SSL_CIPHER_SUITES",
	       "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES256-GCM-SHA384:"
	       "ECDHE-ECDSA-CHACHA20-POLY1305:ECDHE-RSA-AES128-GCM-SHA256:"
	       "ECDHE-RSA-AES256-GCM-SHA384:ECDHE-RSA-CHACHA20-POLY1305",
	       1);
}

void libgrpc_allow_tls12(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, set_tls12_ciphers);
}

/* Where a channel cannot require TLS 1.3, the whole process gets a single TLS 1.2 cipher, which
 * needs a shared secret that nobody has.  The variable must be added before there are threads. */
__attribute__((constructor)) static void set_default_ciphers(void)
{
#ifdef HAVE_GRPC_MIN_TLS_VERSION
	libgrpc_allow_tls12();
#else
	setenv("GRPC_SSL_CIPHER_SUITES", "PSK-AES128-GCM-SHA256", 1);
#endif
}

/* Takes over `identity`, which may be NULL. */
static void set_certificates(grpc_tls_credentials_options *options, const char *ca,
			     grpc_tls_identity_pairs *identity)
{
	grpc_tls_certificate_provider *provider;

#ifdef HAVE_GRPC_MEMORY_PROVIDER
	/* If the provider rejects a certificate, the handshake fails for lack of it. */
	provider = grpc_tls_certificate_provider_in_memory_create();
	grpc_tls_certificate_provider_in_memory_set_root_certificate(provider, ca);
	grpc_tls_credentials_options_set_root_certificate_provider(options, provider);
	if (identity) {
		grpc_tls_certificate_provider_in_memory_set_identity_certificate(provider,
										 identity);
		grpc_tls_credentials_options_set_identity_certificate_provider(options, provider);
	}
#else
	grpc_tls_credentials_options_watch_root_certs(options);
	if (identity)
		grpc_tls_credentials_options_watch_identity_key_cert_pairs(options);
	provider = grpc_tls_certificate_provider_static_data_create(ca, identity);
	grpc_tls_credentials_options_set_certificate_provider(options, provider);
#endif
	grpc_tls_certificate_provider_release(provider);
}

grpc_tls_credentials_options *libgrpc_tls13_options(const char *ca, const char *certificate,
						    const char *key)
{
	grpc_tls_credentials_options *options = grpc_tls_credentials_options_create();
	grpc_tls_identity_pairs *identity = certificate ? grpc_tls_identity_pairs_create() : NULL;

	if (identity)
		grpc_tls_identity_pairs_add_pair(identity, key, certificate);
	set_certificates(options, ca, identity);
	grpc_tls_credentials_options_set_verify_server_cert(options, 1);
#ifdef HAVE_GRPC_MIN_TLS_VERSION
	grpc_tls_credentials_options_set_min_tls_version(options, TLS1_3);
#endif
	return options;
}

/* --- error texts ------------------------------------------------------------------------------ */

bool libgrpc_is_dns_failure(const char *details)
{
	/* The last two texts come from the resolver of gRPC's EventEngine. */
	return strstr(details, "DNS resolution failed") || strstr(details, "errors resolving") ||
	       strstr(details, "No results from DNS");
}
