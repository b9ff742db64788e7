/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/cert_dir.h"

#include "shim/base/log.h"
#include "shim/base/small_file.h"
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
#define NEVER "99991231235959Z" /* RFC 5280's word for a certificate without an end */
#define OWN_HOSTS 4

/* A key and its certificate; either may be NULL. */
struct pair {
	EVP_PKEY *key;
	X509 *certificate;
};

static void pair_fini(struct pair *pair)
{
	EVP_PKEY_free(pair->key);
	X509_free(pair->certificate);
	*pair = (struct pair){0};
}

/* --- files ------------------------------------------------------------------------------------ */

static BIO *open_file(const char *folder, const char *name, const char *ending)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s.%s", folder, name, ending);
	return BIO_new_file(path, "r");
}

/* What cannot be read or does not fit together counts as missing. */
static struct pair load(const char *folder, const char *name)
{
	BIO *certificate = open_file(folder, name, "crt");
	BIO *key = open_file(folder, name, "key");
	struct pair pair = {
		.key = key ? PEM_read_bio_PrivateKey(key, NULL, NULL, NULL) : NULL,
		.certificate =
			certificate ? PEM_read_bio_X509(certificate, NULL, NULL, NULL) : NULL,
	};

	BIO_free(certificate);
	BIO_free(key);
	if (pair.key && pair.certificate && X509_check_private_key(pair.certificate, pair.key) != 1)
		pair_fini(&pair);
	ERR_clear_error();
	errno = 0;
	return pair;
}

/* Replaced as a whole and synced, so that a power cut leaves no half of a file. */
static bool replace(const char *folder, const char *name, const char *ending, BIO *text)
{
	char path[PATH_MAX];
	char *data = NULL;
	long size = BIO_get_mem_data(text, &data);

	snprintf(path, sizeof(path), "%s/%s.%s", folder, name, ending);
	return small_file_replace(path, bytes_of(data, (size_t)size),
				  strcmp(ending, "key") ? 0644 : 0600);
}

static bool sync_names(const char *folder)
{
	int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool ok = fd >= 0 && !fsync(fd);

	if (fd >= 0)
		close(fd);
	return ok;
}

static bool save(const char *folder, const char *name, const struct pair *pair)
{
	BIO *key = BIO_new(BIO_s_mem());
	BIO *certificate = BIO_new(BIO_s_mem());
	bool ok = key && certificate &&
		  PEM_write_bio_PrivateKey(key, pair->key, NULL, NULL, 0, NULL, NULL) == 1 &&
		  PEM_write_bio_X509(certificate, pair->certificate) == 1 &&
		  replace(folder, name, "key", key) && replace(folder, name, "crt", certificate) &&
		  sync_names(folder);

	BIO_free(key);
	BIO_free(certificate);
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
};

static bool fill(X509 *certificate, EVP_PKEY *key, const struct order *order, const struct pair *ca)
{
	const struct pair own = {key, certificate};
	const struct pair *issuer = ca ? ca : &own;
	X509_NAME *subject = X509_get_subject_name(certificate);
	X509V3_CTX context;

	X509V3_set_ctx(&context, issuer->certificate, certificate, NULL, NULL, 0);
	return X509_set_version(certificate, X509_VERSION_3) && tls_set_serial(certificate) &&
	       X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC,
					  (const uint8_t *)order->common_name, -1, -1, 0) &&
	       X509_set_issuer_name(certificate, X509_get_subject_name(issuer->certificate)) &&
	       ASN1_TIME_set(X509_getm_notBefore(certificate), 0) &&
	       ASN1_TIME_set_string(X509_getm_notAfter(certificate), NEVER) &&
	       X509_set_pubkey(certificate, key) &&
	       tls_add_extension(certificate, NULL, NID_basic_constraints, order->constraints) &&
	       tls_add_extension(certificate, NULL, NID_key_usage, order->usage) &&
	       tls_add_extension(certificate, &context, NID_subject_key_identifier, "hash") &&
	       (!ca ||
		tls_add_extension(certificate, &context, NID_authority_key_identifier, "keyid")) &&
	       (!order->purpose ||
		tls_add_extension(certificate, NULL, NID_ext_key_usage, order->purpose)) &&
	       (!order->hosts || tls_add_hosts(certificate, order->hosts)) &&
	       X509_sign(certificate, issuer->key, EVP_sha256());
}

/* Into *pair, whatever it was. */
static enum err make(const char *folder, const struct order *order, const struct pair *ca,
		     struct pair *pair, char *problem)
{
	pair_fini(pair);
	if (ca && !ca->key)
		return server_refuse(
			problem,
			"%s: %s.crt must be made, and %.200s has no ca.key to sign it: bring it "
			"back, or remove the folder and give the clients their new files",
			OPTION, order->name, folder);
	pair->key = EVP_EC_gen("P-256");
	pair->certificate = X509_new();
	if (!pair->key || !pair->certificate || !fill(pair->certificate, pair->key, order, ca) ||
	    !save(folder, order->name, pair))
		return tls_cannot(problem, OPTION, "write a certificate in", folder);
	log_info("made a certificate", LOG_STRING("folder", folder),
		 LOG_STRING("name", order->name));
	return ERR_OK;
}

/* --- which are needed ------------------------------------------------------------------------- */

static bool is_from(const struct pair *pair, const struct pair *ca)
{
	return pair->key && pair->certificate &&
	       X509_verify(pair->certificate, X509_get0_pubkey(ca->certificate)) == 1;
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
		log_warn("--cert-dir: server.crt does not name this machine, and there is no ca.key"
			 " to make one that does",
			 LOG_STRING("machine", machine));
	}
	return true;
}

/* A CA is made where there is none; another one would lock the clients out.  Its key may be kept
 * elsewhere until something is to be signed. */
static enum err load_ca(const char *folder, struct pair *ca, char *problem)
{
	static const struct order order = {"ca",
					   "kedge client port CA",
					   "critical,CA:TRUE,pathlen:0",
					   "critical,keyCertSign,cRLSign",
					   NULL,
					   NULL};
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", folder, CERT_DIR_CA);
	*ca = load(folder, order.name);
	if (ca->certificate)
		return ERR_OK;
	if (access(path, F_OK))
		return make(folder, &order, NULL, ca, problem);
	return server_refuse(
		problem,
		"%s: %.200s cannot be read by this user, or does not fit the ca.key beside it",
		OPTION, path);
}

/* The machine's own name is known by its address among the hosts, unless a URL has it, too. */
static enum err make_missing(const char *folder, const char *const *hosts, const char *machine,
			     char *problem)
{
	static const struct order client_order = {
		"client",     "client", "critical,CA:FALSE", "critical,digitalSignature",
		"clientAuth", NULL};
	const struct order server_order = {
		"server",     "kedge", "critical,CA:FALSE", "critical,digitalSignature",
		"serverAuth", hosts};
	struct pair ca;
	struct pair server = load(folder, server_order.name);
	struct pair client = load(folder, client_order.name);
	enum err e = load_ca(folder, &ca, problem);

	if (!e && !is_right(&server, &ca, hosts, machine))
		e = make(folder, &server_order, &ca, &server, problem);
	if (!e && !is_from(&client, &ca))
		e = make(folder, &client_order, &ca, &client, problem);
	pair_fini(&ca);
	pair_fini(&server);
	pair_fini(&client);
	ERR_clear_error();
	return e;
}

/* Not "every address", which is no name, and nothing that tls_add_hosts() leaves out. */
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

enum err cert_dir_make(const char *folder, const char *const *hosts,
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
	e = tls_make_folders(folder, OPTION, problem);
	if (!e)
		e = make_missing(folder, names, machine, problem);
	free(names);
	return e;
}
