/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/credentials.h"

#include "shim/base/clock.h"
#include "shim/base/input.h"
#include "shim/base/problem.h"
#include "sync/enrol/certificate.h"
#include "sync/etcd/internal.h"
#include "sync/link/credentials.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static ssize_t read_up_to(int fd, char *text, size_t size)
{
	size_t have = 0;

	while (have < size) {
		ssize_t got = read(fd, text + have, size - have);

		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0)
			return -1;
		if (!got)
			break;
		have += (size_t)got;
	}
	return (ssize_t)have;
}

static enum err text_read(const char *flag, const char *path, char **ret_text, char *problem)
{
	int fd;
	char *text;
	ssize_t size;

	if (!path)
		return ERR_OK;
	text = calloc(1, ETCD_PEM_BYTES_MAX + 1);
	if (!text)
		return problem_say(problem, fault(ERR_NOMEM, "a certificate"), "out of memory");
	fd = input_open(path, INPUT_WAIT_MS);
	size = fd < 0 ? -1 : read_up_to(fd, text, ETCD_PEM_BYTES_MAX);
	if (size < 0)
		problem_say(
			problem, ERR_MALFORMED, "cannot read %s %s: %s. %s", flag, path,
			strerror(errno),
			errno == EACCES
				? "Run the command with sudo, or check the file's owner and mode"
				: "Check the file's name, owner and mode");
	if (fd >= 0)
		close(fd);
	if (size < 0) {
		free(text);
		return ERR_MALFORMED;
	}
	*ret_text = text;
	return ERR_OK;
}

static enum err no_certificate(const char *flag, const char *path, char *problem)
{
	return problem_say(problem, ERR_MALFORMED,
			   "%s %s contains no certificate. Give a file that begins with "
			   "-----BEGIN CERTIFICATE-----",
			   flag, path);
}

/* gRPC does not say what is wrong with them. */
static enum err texts_check(const struct etcd_access *access, const struct link_credentials *texts,
			    int64_t *ret_until_s, char *problem)
{
	X509 *ca = texts->ca ? certificate_read(bytes_of_string(texts->ca), 0) : NULL;
	X509 *own = texts->certificate ? certificate_read(bytes_of_string(texts->certificate), 0)
				       : NULL;
	EVP_PKEY *key = texts->key ? key_read(bytes_of_string(texts->key)) : NULL;
	enum err e = ERR_OK;

	if (texts->ca && !ca)
		e = no_certificate("--cacert", access->ca_file, problem);
	else if (texts->certificate && !own)
		e = no_certificate("--cert", access->certificate_file, problem);
	else if (!texts->certificate != !texts->key)
		e = problem_say(problem, ERR_MALFORMED, "--cert and --key must be given together");
	else if (texts->key && !key)
		e = problem_say(problem, ERR_MALFORMED,
				"--key %s contains no private key, or an encrypted one. Give "
				"the unencrypted key of --cert",
				access->key_file);
	else if (key && !certificate_is_of_key(own, key))
		e = problem_say(
			problem, ERR_MALFORMED,
			"--key %s is not the key of --cert %s. Give a matching certificate and key",
			access->key_file, access->certificate_file);
	else
		*ret_until_s = own ? certificate_until_s(own) : 0;
	X509_free(ca);
	X509_free(own);
	EVP_PKEY_free(key);
	return e;
}

/* NULL stays where no file was named. */
static enum err texts_read(const struct etcd_access *access, struct link_credentials *texts,
			   char *problem)
{
	enum err e = text_read("--cacert", access->ca_file, &texts->ca, problem);

	if (!e)
		e = text_read("--cert", access->certificate_file, &texts->certificate, problem);
	return e ? e : text_read("--key", access->key_file, &texts->key, problem);
}

static void files_look(const struct etcd_access *access, struct timespec ret_changed[3])
{
	const char *const paths[3] = {access->ca_file, access->certificate_file, access->key_file};
	struct stat found;

	for (int i = 0; i < 3; i++)
		ret_changed[i] =
			paths[i] && !stat(paths[i], &found) ? found.st_mtim : (struct timespec){0};
}

enum err etcd_credentials(const struct etcd_access *access, struct certificate_files *ret_files,
			  grpc_channel_credentials **ret, char problem[STORE_PROBLEM_BYTES])
{
	struct link_credentials texts = {.ca = NULL};
	enum err e;

	files_look(access, ret_files->changed); /* first: what changes now is read again */
	e = texts_read(access, &texts, problem);
	if (!e)
		e = texts_check(access, &texts, &ret_files->until_s, problem);
	if (!e) {
		grpc_ssl_pem_key_cert_pair pair = {texts.key, texts.certificate};

		*ret = grpc_ssl_credentials_create_ex(texts.ca, texts.key ? &pair : NULL, NULL,
						      NULL);
	}
	credentials_free(&texts);
	return e;
}

bool credentials_changed(const struct etcd_access *access, const struct certificate_files *files)
{
	struct timespec now[3];

	files_look(access, now);
	for (int i = 0; i < 3; i++)
		if (now[i].tv_sec != files->changed[i].tv_sec ||
		    now[i].tv_nsec != files->changed[i].tv_nsec)
			return true;
	return false;
}

void credentials_words(const struct etcd_client *client, enum status status,
		       char problem[STORE_PROBLEM_BYTES])
{
	int64_t until = client->files.until_s;
	time_t ended = (time_t)until;
	char date[32];
	struct tm tm;

	if (status != STATUS_UNAVAILABLE || !until || strstr(problem, "refused") ||
	    clock_system.wall_ms(clock_system.context) / MS_PER_SECOND < until)
		return;
	strftime(date, sizeof(date), "%F %T UTC", gmtime_r(&ended, &tm));
	problem_say(problem, ERR_MALFORMED,
		    "cannot reach etcd at %s: the client certificate %.200s expired at %s. "
		    "Replace the file; kedge reloads it automatically",
		    etcd_client_name(client), client->access.certificate_file, date);
}
