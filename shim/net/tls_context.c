/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/tls_internal.h"

#include "shim/base/log.h"

#include <errno.h>
#include <limits.h>
#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>

/* --- configuration ---------------------------------------------------------------------------- */

static enum err parse_version(const char *text, int without, int *ret_version, char *problem)
{
	if (!text)
		*ret_version = without;
	else if (!strcmp(text, "TLS1.2"))
		*ret_version = TLS1_2_VERSION;
	else if (!strcmp(text, "TLS1.3"))
		*ret_version = TLS1_3_VERSION;
	else
		return server_refuse(
			problem,
			"unexpected TLS version \"%.50s\" (must be one of: TLS1.2, TLS1.3)", text);
	return ERR_OK;
}

static enum err set_versions(const struct tls_config *config, struct tls_context *context,
			     char *problem)
{
	enum err e =
		parse_version(config->min_version, TLS1_2_VERSION, &context->min_version, problem);

	if (!e)
		e = parse_version(config->max_version, 0, &context->max_version, problem);
	if (e)
		return e;
	if (context->max_version && context->max_version < context->min_version)
		return server_refuse(problem, "--tls-min-version is higher than --tls-max-version. "
					      "Lower the minimum or raise the maximum");
	if (!config->cipher_suites)
		return ERR_OK;
	if (context->min_version == TLS1_3_VERSION)
		return server_refuse(
			problem,
			"cipher suites cannot be configured when only TLS1.3 is enabled; leave out "
			"--cipher-suites or lower --tls-min-version");
	return tls_map_ciphers(config->cipher_suites, context, problem);
}

/* separators: what stands between names; only common names may have blanks. */
static enum err set_names(const char *text, const char *separators, const char *option,
			  struct tls_names *names, char *problem)
{
	char *rest;
	char *name;

	if (!text)
		return ERR_OK;
	names->text = strdup(text);
	if (!names->text)
		return fault(ERR_NOMEM, "no memory for %s", option);
	rest = names->text;
	while ((name = strsep(&rest, separators))) {
		name += strspn(name, " ");
		if (!name[0])
			continue;
		if (names->count == TLS_NAMES_MAX)
			return server_refuse(problem, "--%s accepts at most %d names", option,
					     TLS_NAMES_MAX);
		names->name[names->count++] = name;
	}
	return ERR_OK;
}

static enum err set_allowed(const struct tls_config *config, struct tls_context *context,
			    char *problem)
{
	enum err e = set_names(config->allowed_hostnames, ", ", "client-cert-allowed-hostname",
			       &context->hostnames, problem);

	if (!e)
		e = set_names(config->allowed_common_names, ",", "client-cert-allowed-cn",
			      &context->common_names, problem);
	if (!e && (context->hostnames.count || context->common_names.count) &&
	    !context->is_client_cert_needed)
		log_warn("the allowed client certificate names have no effect without "
			 "--client-cert-auth or --trusted-ca-file");
	return e;
}

static bool copy_path(struct tls_file *file, const char *path)
{
	if (!path)
		return true;
	file->path = strdup(path);
	return file->path;
}

static enum err set_paths(const struct tls_config *config, struct tls_context *context,
			  char *problem)
{
	bool is_auto = !config->cert_file && config->auto_tls;
	char cert[PATH_MAX];
	char key[PATH_MAX];

	snprintf(cert, sizeof(cert), "%s/cert.pem",
		 config->auto_tls_dir ? config->auto_tls_dir : "");
	snprintf(key, sizeof(key), "%s/key.pem", config->auto_tls_dir ? config->auto_tls_dir : "");
	if (!is_auto && (!config->cert_file || !config->key_file))
		return server_refuse(
			problem,
			"--cert-file and --key-file must both be given [key: %.150s, cert: %.150s]",
			config->key_file ? config->key_file : "",
			config->cert_file ? config->cert_file : "");
	if (copy_path(&context->files.cert, is_auto ? cert : config->cert_file) &&
	    copy_path(&context->files.key, is_auto ? key : config->key_file) &&
	    copy_path(&context->files.ca, config->trusted_ca_file) &&
	    copy_path(&context->files.crl, config->crl_file))
		return ERR_OK;
	return fault(ERR_NOMEM, "no memory for TLS paths");
}

static enum err open_generated_files(const struct tls_config *config, const char *const *hosts,
				     struct tls_context *context, char *problem)
{
	enum err e = tls_make_certificate(config, hosts, problem);
	size_t used;

	if (e)
		return e;
	e = tls_files_open(context, problem);
	if (!e || !(strstr(problem, context->files.cert.path) ||
		    strstr(problem, context->files.key.path)))
		return e;
	used = strlen(problem);
	snprintf(problem + used, SERVER_PROBLEM_BYTES - used,
		 ". Remove the file if it is corrupt; --auto-tls then generates a new certificate");
	return e;
}

static enum err open_files(const struct tls_config *config, const char *const *certificate_hosts,
			   struct tls_context *context, char *problem)
{
	enum err e = set_paths(config, context, problem);

	if (!e)
		e = set_versions(config, context, problem);
	if (!e)
		e = set_allowed(config, context, problem);
	if (!e && !config->cert_file && config->auto_tls)
		return open_generated_files(config, certificate_hosts, context, problem);
	return e ? e : tls_files_open(context, problem);
}

enum err tls_context_new(const struct tls_config *config, const char *const *certificate_hosts,
			 struct tls_context **ret_context, char problem[SERVER_PROBLEM_BYTES])
{
	struct tls_context *context = calloc(1, sizeof(*context));
	enum err e;

	if (!context)
		return fault(ERR_NOMEM, "no memory for a TLS context");
	context->next_ssl = config->next_ssl;
	context->next_ssl_context = config->next_ssl_context;
	context->is_client_cert_needed = config->client_cert_auth || config->trusted_ca_file;
	e = tls_bio_method_new(&context->bio_method);
	if (!e && !config->next_ssl)
		e = open_files(config, certificate_hosts, context, problem);
	if (e) {
		tls_context_free(context);
		return e;
	}
	*ret_context = context;
	return ERR_OK;
}

void tls_context_free(struct tls_context *context)
{
	/* A thread that hangs looks at it still; the process ends anyway. */
	if (!context || !tls_files_close(context))
		return;
	SSL_CTX_free(context->ssl);
	tls_free_revocations(context->revocations);
	BIO_meth_free(context->bio_method);
	free(context->files.cert.path);
	free(context->files.key.path);
	free(context->files.ca.path);
	free(context->files.crl.path);
	free(context->ciphers);
	free(context->suites);
	free(context->hostnames.text);
	free(context->common_names.text);
	free(context);
}
