/* SPDX-License-Identifier: Apache-2.0 */
/* certificates.c - whether the server can read its certificates, and clients will take them. */
#include "deploy/machine/doctor/doctor.h"
#include "deploy/machine/doctor/service_user.h"
#include "deploy/machine/system/accounts.h"
#include "deploy/machine/system/bounded.h"
#include "shim/base/plural.h"

#include "shim/app/config/url_list.h"
#include "shim/base/plain.h"
#include "shim/base/thresholds.h"
#include "shim/net/url.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define DAYS_WARNING THRESHOLD_CERTIFICATE_DAYS
#define READ_TIMEOUT_S 5

/* --- files ------------------------------------------------------------------------------------ */

struct reading {
	const char *path;
	uid_t uid; /* the server's */
};

/* As the server, which seldom is who asks. */
static int try_to_read(void *context, int out_fd)
{
	const struct reading *reading = context;
	const struct passwd *user = accounts_user(reading->uid);
	gid_t groups[SERVICE_GROUPS_MAX];
	int fd;

	(void)out_fd;
	if (reading->uid != geteuid() && user &&
	    !setgroups((size_t)accounts_groups_of(user, groups, SERVICE_GROUPS_MAX), groups) &&
	    !setgid(user->pw_gid) && setuid(reading->uid))
		return EPERM;
	fd = open(reading->path, O_RDONLY | O_CLOEXEC);
	return fd < 0 ? errno : 0;
}

static char *let_group_read(const struct passwd *user, const char *path)
{
	char *word = plain_word(path), *mend = NULL;

	if (!word || asprintf(&mend,
			      "chgrp %s %s && chmod 640 %s, and give the group access to the "
			      "file's directory",
			      user ? user->pw_name : "GROUP", word, word) < 0)
		mend = NULL;
	free(word);
	return mend;
}

static bool is_readable(struct doctor *doctor, const char *option, const char *path)
{
	struct reading reading = {path, doctor->owner};
	struct buffer none = BUFFER_INIT(0);
	int error = bounded_run(READ_TIMEOUT_S, try_to_read, &reading, &none);
	const struct passwd *user = accounts_user(doctor->owner);
	char *mend = NULL;

	buffer_fini(&none);
	if (!error)
		return true;
	if (error == EACCES)
		mend = let_group_read(user, path);
	findings_say(doctor->findings, FINDING_WRONG, option,
		     mend ? mend
			  : "correct the path in the configuration, or put the file at that path",
		     "%s cannot be read by %s: %s", path, user ? user->pw_name : "the server",
		     error > 0 ? strerror(error) : "the read timed out");
	free(mend);
	return false;
}

/* --- dates ------------------------------------------------------------------------------------ */

static void judge_dates(struct doctor *doctor, const char *option, const char *path,
			const X509 *certificate)
{
	int days = 0, seconds = 0;
	char name[256] = "";

	X509_NAME_oneline(X509_get_subject_name(certificate), name, sizeof(name));
	if (ASN1_TIME_cmp_time_t(X509_get0_notBefore(certificate), time(NULL)) > 0) {
		findings_say(doctor->findings, FINDING_WRONG, option,
			     "check the clock; if it is correct, issue a new certificate",
			     "%s (%s) is not valid yet, so clients reject it", path, name);
		return;
	}
	ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(certificate));
	if (days < 0 || seconds < 0)
		findings_say(doctor->findings, FINDING_WRONG, option,
			     "renew the certificate; kedge reloads the file automatically",
			     "%s (%s) expired %s ago, so clients reject it", path, name,
			     COUNTED(-days, "day"));
	else
		findings_say(doctor->findings, days < DAYS_WARNING ? FINDING_WARNING : FINDING_OK,
			     option,
			     days < DAYS_WARNING
				     ? "renew the certificate; kedge reloads the file automatically"
				     : NULL,
			     "%s (%s) is valid for %s", path, name, COUNTED(days, "more day"));
}

/* The first is the server's, or one CA of several. */
static X509 *read_certificates(struct doctor *doctor, const char *option, const char *path)
{
	FILE *file = fopen(path, "re");
	X509 *first = NULL, *next;

	while (file && (next = PEM_read_X509(file, NULL, NULL, NULL))) {
		judge_dates(doctor, option, path, next);
		if (first)
			X509_free(next);
		else
			first = next;
	}
	if (file)
		fclose(file);
	if (!first)
		findings_say(doctor->findings, FINDING_WRONG, option,
			     "the file must contain -----BEGIN CERTIFICATE-----; convert a DER "
			     "file with openssl x509 -inform DER",
			     "%s does not contain a PEM certificate", path);
	return first;
}

/* --- names ------------------------------------------------------------------------------------ */

static void judge_name(struct doctor *doctor, X509 *certificate, const char *url)
{
	struct listen_url parsed;
	char problem[512], mend[512];

	if (url_parse(url, &parsed, problem, sizeof(problem)) || !parsed.is_secure ||
	    parsed.is_unix || !parsed.host[0] ||
	    X509_check_ip_asc(certificate, parsed.host, 0) == 1 ||
	    X509_check_host(certificate, parsed.host, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT,
			    NULL) == 1)
		return;
	snprintf(mend, sizeof(mend), "issue a new certificate with %.250s in its subjectAltName",
		 parsed.host);
	findings_say(
		doctor->findings, FINDING_WRONG, "cert-file", mend,
		"the certificate is not valid for the advertised host %s, so clients reject it",
		parsed.host);
}

static void judge_names(struct doctor *doctor, X509 *certificate)
{
	struct url_list list;

	if (url_list_init(&list, doctor->config->advertise_client_urls))
		for (size_t i = 0; i < list.count; i++)
			judge_name(doctor, certificate, list.urls[i]);
	url_list_fini(&list);
}

/* --- key -------------------------------------------------------------------------------------- */

static void judge_key(struct doctor *doctor, X509 *certificate)
{
	const char *path = doctor->config->key_file;
	char no_password[] = ""; /* else OpenSSL asks for one */
	FILE *file = fopen(path, "re");
	EVP_PKEY *key = file ? PEM_read_PrivateKey(file, NULL, NULL, no_password) : NULL;
	struct stat status = {0};
	char *mend = findings_command("chmod 640 ", path, "");

	if (file)
		fclose(file);
	if (!key)
		findings_say(doctor->findings, FINDING_WRONG, "key-file",
			     "provide an unencrypted PEM key (openssl pkey -in FILE converts one)",
			     "%s does not contain a readable private key", path);
	else if (certificate && X509_check_private_key(certificate, key) != 1)
		findings_say(doctor->findings, FINDING_WRONG, "key-file",
			     "install a key and a certificate that match",
			     "the key %s does not match the certificate %s", path,
			     doctor->config->cert_file);
	else if (!stat(path, &status) && status.st_mode & S_IRWXO)
		findings_say(doctor->findings, FINDING_WARNING, "key-file", mend,
			     "%s is accessible to every user on this machine", path);
	EVP_PKEY_free(key);
	free(mend);
}

void doctor_certificates(struct doctor *doctor)
{
	const struct config *config = doctor->config;
	X509 *certificate = NULL;

	if (config->cert_file[0] && is_readable(doctor, "cert-file", config->cert_file))
		certificate = read_certificates(doctor, "cert-file", config->cert_file);
	if (certificate)
		judge_names(doctor, certificate);
	if (config->key_file[0] && is_readable(doctor, "key-file", config->key_file))
		judge_key(doctor, certificate);
	X509_free(certificate);
	if (config->trusted_ca_file[0] &&
	    is_readable(doctor, "trusted-ca-file", config->trusted_ca_file))
		X509_free(read_certificates(doctor, "trusted-ca-file", config->trusted_ca_file));
	if (config->client_crl_file[0])
		is_readable(doctor, "client-crl-file", config->client_crl_file);
	if (config->sync_rules[0])
		is_readable(doctor, "sync-rules", config->sync_rules);
}
