/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/tls_check.h"

#include "shim/base/x509_build.h"
#include "shim/net/tls.h"

#include <limits.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#define SELF_SIGNED_YEARS_MAX 100

static bool write_self_signed(int fd)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	X509 *certificate = x509_build(&(struct x509_template){.key = key});
	BIO *file = BIO_new_fd(fd, BIO_NOCLOSE);
	bool ok = certificate && file && PEM_write_bio_X509(file, certificate) &&
		  PEM_write_bio_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL);

	BIO_free(file);
	X509_free(certificate);
	EVP_PKEY_free(key);
	return ok;
}

static enum err load(const struct tls_config *config, char *problem)
{
	struct tls_context *context = NULL;
	enum err e = tls_context_new(config, (const char *const[]){NULL}, &context, problem);

	tls_context_free(context);
	return e;
}

static enum err load_with_substitute(struct tls_config config, struct tls_generated generated,
				     char *problem)
{
	int fd = memfd_create("certificate", MFD_CLOEXEC);
	char path[32];
	enum err e;

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	if (generated.certificate)
		config.cert_file = config.key_file = path;
	if (generated.ca)
		config.trusted_ca_file = path;
	e = fd >= 0 && write_self_signed(fd)
		    ? load(&config, problem)
		    : server_refuse(problem, "cannot create a temporary certificate in memory");
	if (fd >= 0)
		close(fd);
	return e;
}

enum err tls_check(const struct tls_config *config, struct tls_generated generated,
		   char problem[SERVER_PROBLEM_BYTES])
{
	struct tls_config tls = *config;
	char cert[PATH_MAX], key[PATH_MAX];

	tls_config_tidy(&tls);
	if (tls.auto_tls && !tls.cert_file) {
		snprintf(cert, sizeof(cert), "%s/cert.pem", tls.auto_tls_dir);
		snprintf(key, sizeof(key), "%s/key.pem", tls.auto_tls_dir);
		tls.cert_file = cert;
		tls.key_file = key;
		generated.certificate = access(cert, F_OK) || access(key, F_OK);
		if (generated.certificate &&
		    (tls.self_signed_years < 1 || tls.self_signed_years > SELF_SIGNED_YEARS_MAX))
			return server_refuse(
				problem, "--self-signed-cert-validity must be from 1 to %d years",
				SELF_SIGNED_YEARS_MAX);
	}
	return generated.certificate || generated.ca ? load_with_substitute(tls, generated, problem)
						     : load(&tls, problem);
}
