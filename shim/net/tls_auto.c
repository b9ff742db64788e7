/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/tls_internal.h"

#include "shim/base/log.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "shim/base/x509_build.h"

#include <errno.h>
#include <limits.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SECONDS_PER_YEAR (365L * 24 * 3600)
#define SELF_SIGNED_YEARS_MAX 100

#define OPTION "--auto-tls"

enum err tls_cannot(char *problem, const char *option, const char *what, const char *path)
{
	char reason[256];

	tls_take_error(reason, sizeof(reason));
	return server_refuse(problem, "%s: cannot %s %.200s: %.200s", option, what, path,
			     errno ? strerror(errno) : reason);
}

enum err tls_make_folders(const char *folder, const char *option, char *problem)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s", folder);
	for (char *slash = path + 1; (slash = strchr(slash, '/')); slash++) {
		*slash = 0;
		if (mkdir(path, 0700) && errno != EEXIST)
			return tls_cannot(problem, option, "create the directory", path);
		*slash = '/';
	}
	if (mkdir(path, 0700) && errno != EEXIST)
		return tls_cannot(problem, option, "create the directory", path);
	errno = 0;
	return ERR_OK;
}

static X509 *make_certificate(EVP_PKEY *key, const char *const *hosts, int years)
{
	int64_t now_s = time(NULL);

	return x509_build(&(struct x509_template){
		.key = key,
		.organization = "etcd",
		.from_s = now_s,
		.until_s = now_s + (int64_t)years * SECONDS_PER_YEAR,
		.constraints = "critical,CA:TRUE",
		.usage = "critical,digitalSignature,keyEncipherment,cRLSign",
		.extended_usage = "serverAuth,clientAuth",
		.hosts = hosts,
	});
}

static bool write_text(const char *path, BIO *text, mode_t mode)
{
	char *data = NULL;
	long size = BIO_get_mem_data(text, &data);

	return small_file_replace(path, bytes_of(data, (size_t)size), mode);
}

/* A file that exists without its counterpart may be the user's, so it is kept under a new name. */
static bool write_files(const char *cert_path, const char *key_path, X509 *certificate,
			EVP_PKEY *key)
{
	BIO *key_text = BIO_new(BIO_s_mem());
	BIO *cert_text = BIO_new(BIO_s_mem());
	bool ok = key_text && cert_text &&
		  PEM_write_bio_PrivateKey(key_text, key, NULL, NULL, 0, NULL, NULL) == 1 &&
		  PEM_write_bio_X509(cert_text, certificate) == 1 &&
		  user_path_set_aside(cert_path) && user_path_set_aside(key_path) &&
		  write_text(key_path, key_text, 0600) && write_text(cert_path, cert_text, 0644);

	BIO_free(key_text);
	BIO_free(cert_text);
	return ok;
}

enum err tls_make_certificate(const struct tls_config *config, const char *const *hosts,
			      char *problem)
{
	char cert_path[PATH_MAX];
	char key_path[PATH_MAX];
	EVP_PKEY *key = NULL;
	X509 *certificate = NULL;
	enum err e;

	snprintf(cert_path, sizeof(cert_path), "%s/cert.pem", config->auto_tls_dir);
	snprintf(key_path, sizeof(key_path), "%s/key.pem", config->auto_tls_dir);
	if (!access(cert_path, F_OK) && !access(key_path, F_OK))
		return ERR_OK;
	if (config->self_signed_years < 1 || config->self_signed_years > SELF_SIGNED_YEARS_MAX)
		return server_refuse(
			problem, "--self-signed-cert-validity must be from 1 to %d years, not %d",
			SELF_SIGNED_YEARS_MAX, config->self_signed_years);
	e = tls_make_folders(config->auto_tls_dir, OPTION, problem);
	if (e)
		return e;
	log_warn("automatically generate certificates", LOG_STRING("path", cert_path),
		 LOG_INT("validity-years", config->self_signed_years));
	key = EVP_EC_gen("P-256"); /* etcd uses P-521, which Chromium does not support */
	certificate = key ? make_certificate(key, hosts, config->self_signed_years) : NULL;
	if (!certificate || !write_files(cert_path, key_path, certificate, key))
		e = tls_cannot(problem, OPTION, "write a certificate in", config->auto_tls_dir);
	X509_free(certificate);
	EVP_PKEY_free(key);
	return e;
}
