/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/cert_dir.h"

#include "shim/base/log.h"
#include "shim/base/replace_file.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "shim/base/x509_build.h"
#include "shim/base/x509_name.h"
#include "shim/net/tls_internal.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define OPTION "--cert-dir"
#define CA_NAME "kedge client port CA"
#define SERVER_NAME "kedge"
#define NEVER "99991231235959Z" /* X509_NO_EXPIRY_S as a certificate has it */
#define OWN_HOSTS 4

/* A key and its certificate; either may be NULL. */
struct pair {
	EVP_PKEY *key;
	X509 *certificate;
	bool is_unavailable; /* a file exists and cannot be opened, or is a dangling link */
};

static void pair_fini(struct pair *pair)
{
	EVP_PKEY_free(pair->key);
	X509_free(pair->certificate);
	*pair = (struct pair){0};
}

/* --- files ------------------------------------------------------------------------------------ */

static const char *path_of(const char *folder, const char *name, const char *ending,
			   char ret_path[PATH_MAX])
{
	snprintf(ret_path, PATH_MAX, "%s/%s.%s", folder, name, ending);
	return ret_path;
}

static BIO *open_file(const char *path, struct pair *pair)
{
	struct stat status;
	BIO *file =
		!stat(path, &status) && S_ISREG(status.st_mode) ? BIO_new_file(path, "r") : NULL;

	if (!file && user_path_exists(path))
		pair->is_unavailable = true;
	return file;
}

static struct pair load(const char *folder, const char *name)
{
	char path[PATH_MAX], no_password[] = ""; /* without one, OpenSSL asks on the terminal */
	struct pair pair = {0};
	BIO *certificate = open_file(path_of(folder, name, "crt", path), &pair);
	BIO *key = open_file(path_of(folder, name, "key", path), &pair);

	pair.key = key ? PEM_read_bio_PrivateKey(key, NULL, NULL, no_password) : NULL;
	pair.certificate = certificate ? PEM_read_bio_X509(certificate, NULL, NULL, NULL) : NULL;
	BIO_free(certificate);
	BIO_free(key);
	ERR_clear_error();
	errno = 0;
	return pair;
}

/* Replaced as a whole and synced, so that a power cut leaves no half of a file. */
static bool replace(const char *path, BIO *text, mode_t mode)
{
	char target[PATH_MAX];
	char *data = NULL;
	long size = BIO_get_mem_data(text, &data);

	return user_path_resolve(path, target) != USER_PATH_ERROR &&
	       small_file_replace(target, bytes_of(data, (size_t)size), mode);
}

/* A key does not show who created it, so an existing one is never overwritten. */
static bool save_key(const char *path, EVP_PKEY *key)
{
	BIO *text = BIO_new(BIO_s_mem());
	bool ok = text && PEM_write_bio_PrivateKey(text, key, NULL, NULL, 0, NULL, NULL) == 1 &&
		  user_path_set_aside(path) && replace(path, text, 0600);

	BIO_free(text);
	return ok;
}

static bool save_certificate(const char *path, X509 *certificate, bool is_renewal)
{
	BIO *text = BIO_new(BIO_s_mem());
	bool ok = text && PEM_write_bio_X509(text, certificate) == 1 &&
		  (is_renewal || user_path_set_aside(path)) && replace(path, text, 0644);

	BIO_free(text);
	return ok;
}

/* --- making ----------------------------------------------------------------------------------- */

struct order {
	const char *name; /* of the files */
	const char *common_name;
	const char *constraints;
	const char *usage;
	const char *purpose;	  /* NULL: a CA */
	const char *const *hosts; /* NULL: none */
	bool *would_write;	  /* in a dry run, this is set instead of writing; else NULL */
	const char *organization; /* NULL: none */
};

static X509 *certify(EVP_PKEY *key, const struct order *order, const struct pair *ca)
{
	return x509_build(&(struct x509_template){
		.key = key,
		.issuer = ca ? ca->certificate : NULL,
		.issuer_key = ca ? ca->key : NULL,
		.organization = order->organization,
		.common_name = order->common_name,
		.until_s = X509_NO_EXPIRY_S,
		.constraints = order->constraints,
		.usage = order->usage,
		.extended_usage = order->purpose,
		.has_subject_key_id = true,
		.has_authority_key_id = ca,
		.hosts = order->hosts,
	});
}

static bool is_signed_by(X509 *certificate, const struct pair *ca)
{
	return X509_verify(certificate, X509_get0_pubkey(ca->certificate)) == 1;
}

/* A new CA is a deliberate rotation, so every key changes with it. */
static bool keeps_key(const struct pair *pair, const struct pair *ca)
{
	return ca && pair->key && (!pair->certificate || is_signed_by(pair->certificate, ca));
}

/* *pair is what load() found; its certificate, if it has one, was issued by kedge. */
static bool issue(const char *folder, const struct order *order, const struct pair *ca,
		  struct pair *pair)
{
	bool is_renewal = pair->certificate, is_key_new = !keeps_key(pair, ca);
	char path[PATH_MAX];

	if (is_key_new) {
		EVP_PKEY_free(pair->key);
		pair->key = EVP_EC_gen("P-256");
	}
	X509_free(pair->certificate);
	pair->certificate = certify(pair->key, order, ca);
	if (!pair->certificate)
		return false;
	if (order->would_write) {
		*order->would_write = true;
		return true;
	}
	return (!is_key_new || save_key(path_of(folder, order->name, "key", path), pair->key)) &&
	       save_certificate(path_of(folder, order->name, "crt", path), pair->certificate,
				is_renewal) &&
	       directory_sync(folder);
}

static enum err make(const char *folder, const struct order *order, const struct pair *ca,
		     struct pair *pair, char *problem)
{
	if (ca && !ca->key)
		return server_refuse(problem,
				     "%s: cannot issue %s.crt: %.200s has no ca.key to sign it. "
				     "Restore ca.key, or remove the directory and distribute the "
				     "new certificates to the clients",
				     OPTION, order->name, folder);
	if (!issue(folder, order, ca, pair))
		return tls_cannot(problem, OPTION, "write a certificate in", folder);
	log_info("issued a certificate", LOG_STRING("folder", folder),
		 LOG_STRING("name", order->name));
	return ERR_OK;
}

/* --- which are needed ------------------------------------------------------------------------- */

/* Every release has used this common name and this validity period. */
static bool is_issued_by_kedge(const X509 *certificate, const struct order *order)
{
	const ASN1_TIME *end = X509_get0_notAfter(certificate);
	char *name = NULL;
	bool has_name =
		x509_common_name(certificate, &name) && name && !strcmp(name, order->common_name);

	free(name);
	return has_name && !ASN1_TIME_cmp_time_t(X509_get0_notBefore(certificate), 0) &&
	       bytes_equal(bytes_of(ASN1_STRING_get0_data(end), (size_t)ASN1_STRING_length(end)),
			   BYTES_LITERAL(NEVER));
}

/* If the server needs such files and cannot use them, loading its TLS configuration reports it. */
static bool is_left_alone(const char *folder, const struct order *order, const struct pair *pair)
{
	bool is_foreign = pair->certificate && !is_issued_by_kedge(pair->certificate, order);

	if (is_foreign)
		log_info("--cert-dir: kedge did not issue this certificate and will not renew it",
			 LOG_STRING("folder", folder), LOG_STRING("name", order->name));
	else if (pair->is_unavailable)
		log_warn("--cert-dir: cannot open this certificate or its key, so both are left"
			 " unchanged; check their owner, mode and link target",
			 LOG_STRING("folder", folder), LOG_STRING("name", order->name));
	return is_foreign || pair->is_unavailable;
}

static bool is_matching(const struct pair *pair)
{
	return pair->key && pair->certificate &&
	       X509_check_private_key(pair->certificate, pair->key) == 1;
}

static bool is_from(const struct pair *pair, const struct pair *ca)
{
	return is_matching(pair) && is_signed_by(pair->certificate, ca);
}

static bool is_for(X509 *certificate, const char *host)
{
	return X509_check_ip_asc(certificate, host, 0) == 1 ||
	       X509_check_host(certificate, host, 0, 0, NULL) == 1;
}

/* Without ca.key a machine that was renamed is no reason to refuse: clients are told URLs. */
static bool is_right(const struct pair *server, const struct pair *ca, const char *const *hosts,
		     const char *machine)
{
	if (!is_from(server, ca))
		return false;
	for (; *hosts; hosts++) {
		if (is_for(server->certificate, *hosts))
			continue;
		if (ca->key || *hosts != machine)
			return false;
		log_warn("--cert-dir: server.crt is not valid for this machine's name, and it "
			 "cannot be reissued without ca.key",
			 LOG_STRING("machine", machine));
	}
	return true;
}

/* A CA is made where there is none; another one would lock the clients out.  Its key may be kept
 * elsewhere until something is to be signed. */
static enum err load_ca(const char *folder, struct cert_dir_plan *plan, struct pair *ca,
			char *problem)
{
	const struct order order = {
		"ca", CA_NAME, "critical,CA:TRUE,pathlen:0", "critical,keyCertSign,cRLSign",
		NULL, NULL,    plan ? &plan->ca : NULL,	     NULL};
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", folder, CERT_DIR_CA);
	*ca = load(folder, order.name);
	if (ca->certificate && (!ca->key || is_matching(ca)))
		return ERR_OK;
	if (!user_path_exists(path))
		return make(folder, &order, NULL, ca, problem);
	return server_refuse(
		problem,
		"%s: cannot use %.200s: this user cannot read it, it is corrupt, or it does not "
		"match the ca.key in the same directory. Correct its owner and mode, or restore "
		"both files from a backup",
		OPTION, path);
}

static enum err make_client(const char *folder, const struct cert_dir_client *client,
			    const struct pair *ca, struct cert_dir_plan *plan, char *problem)
{
	const struct order order = {
		.name = client->name,
		.common_name = client->common_name,
		.organization = client->organization,
		.constraints = "critical,CA:FALSE",
		.usage = "critical,digitalSignature",
		.purpose = "clientAuth",
		.would_write = plan ? &plan->client : NULL,
	};
	struct pair pair = load(folder, order.name);
	enum err e = ERR_OK;

	if (!is_left_alone(folder, &order, &pair) && !is_from(&pair, ca))
		e = make(folder, &order, ca, &pair, problem);
	pair_fini(&pair);
	return e;
}

/* The machine's own name is known by its address among the hosts, unless a URL has it, too. */
static enum err make_missing(const char *folder, const char *const *hosts, const char *machine,
			     struct cert_dir_plan *plan, char *problem)
{
	static const struct cert_dir_client client = {"client", "client", NULL};
	const struct order server_order = {
		"server",     SERVER_NAME, "critical,CA:FALSE",		"critical,digitalSignature",
		"serverAuth", hosts,	   plan ? &plan->server : NULL, NULL};
	struct pair ca;
	struct pair server = load(folder, server_order.name);
	enum err e = load_ca(folder, plan, &ca, problem);

	if (!e && !is_left_alone(folder, &server_order, &server) &&
	    !is_right(&server, &ca, hosts, machine))
		e = make(folder, &server_order, &ca, &server, problem);
	if (!e)
		e = make_client(folder, &client, &ca, plan, problem);
	pair_fini(&ca);
	pair_fini(&server);
	ERR_clear_error();
	return e;
}

/* Not "every address", which is no name, and nothing that x509_build() leaves out. */
static bool is_name(const char *host)
{
	struct in6_addr address;

	if (!host[0] || !strcmp(host, "0.0.0.0") || !strcmp(host, "::"))
		return false;
	return !strpbrk(host, ",%:") || inet_pton(AF_INET6, host, &address) == 1;
}

static void add_name(const char **names, size_t *count, const char *host)
{
	for (size_t i = 0; i < *count; i++)
		if (!strcmp(names[i], host))
			return;
	if (is_name(host))
		names[(*count)++] = host;
}

enum err cert_dir_prepare(const char *folder, const char *const *hosts, struct cert_dir_plan *plan,
			  char problem[SERVER_PROBLEM_BYTES])
{
	char machine[HOST_NAME_MAX + 1] = "";
	const char *own[OWN_HOSTS] = {"localhost", "127.0.0.1", "::1", machine};
	const char **names;
	size_t count = 0;
	enum err e;

	names = calloc(strings_count(hosts) + OWN_HOSTS + 1, sizeof(*names));
	if (!names)
		return fault(ERR_NOMEM, "no memory for host names");
	gethostname(machine, sizeof(machine) - 1);
	for (; *hosts; hosts++)
		add_name(names, &count, *hosts);
	for (size_t i = 0; i < OWN_HOSTS; i++)
		add_name(names, &count, own[i]);
	e = plan ? ERR_OK : tls_make_folders(folder, OPTION, problem);
	if (!e)
		e = make_missing(folder, names, machine, plan, problem);
	free(names);
	return e;
}

bool cert_dir_is_generated(const char *directory, const char *name)
{
	struct order order = {.common_name = name};
	struct pair pair = load(directory, name);
	bool is_generated;

	if (!strcmp(name, "ca"))
		order.common_name = CA_NAME;
	else if (!strcmp(name, "server"))
		order.common_name = SERVER_NAME;
	is_generated = pair.certificate && is_issued_by_kedge(pair.certificate, &order);
	pair_fini(&pair);
	return is_generated;
}

bool cert_dir_has_lost_ca(const char *folder)
{
	char path[PATH_MAX];

	return !user_path_exists(path_of(folder, "ca", "crt", path)) &&
	       user_path_exists(path_of(folder, "server", "crt", path)) &&
	       user_path_exists(path_of(folder, "client", "crt", path));
}

enum err cert_dir_make(const char *folder, const char *const *hosts,
		       char problem[SERVER_PROBLEM_BYTES])
{
	return cert_dir_prepare(folder, hosts, NULL, problem);
}

enum err cert_dir_make_for(const char *folder, const char *const *hosts,
			   const struct cert_dir_client *clients,
			   char problem[SERVER_PROBLEM_BYTES])
{
	struct pair ca = {0};
	enum err e = cert_dir_make(folder, hosts, problem);

	if (!e)
		e = load_ca(folder, NULL, &ca, problem);
	for (; !e && clients->name; clients++)
		e = make_client(folder, clients, &ca, NULL, problem);
	pair_fini(&ca);
	ERR_clear_error();
	return e;
}
