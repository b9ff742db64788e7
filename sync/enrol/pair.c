/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/pair.h"

#include "sync/enrol/file.h"
#include "sync/enrol/problem.h"

#include <stdlib.h>

#define PAIR_FILE_BYTES_MAX (64 * KIB) /* ours have 1 KiB; people may add text */

void pair_fini(struct pair *pair)
{
	if (pair->next)
		pair_fini(pair->next);
	free(pair->next);
	EVP_PKEY_free(pair->key);
	X509_free(pair->certificate);
	*pair = (struct pair){0};
}

enum err pair_read(struct bytes pem, const char *folder, const char *name, struct pair *ret_pair,
		   char problem[ENROL_PROBLEM_BYTES])
{
	struct pair pair = {.key = key_read(pem), .certificate = certificate_read(pem, 0)};

	if (pair.key && pair.certificate && certificate_is_of_key(pair.certificate, pair.key)) {
		*ret_pair = pair;
		return ERR_OK;
	}
	pair_fini(&pair);
	return problem_say(problem, ERR_DAMAGED,
			   "%.200s/%s does not contain a private key and a matching certificate. "
			   "Restore the file from a backup",
			   folder, name);
}

enum err pair_load(const char *folder, const char *name, struct pair *ret_pair,
		   char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer pem = BUFFER_INIT(PAIR_FILE_BYTES_MAX);
	bool found = false;
	enum err e = file_read(folder, name, &pem, &found, problem);

	*ret_pair = (struct pair){0};
	if (!e && found)
		e = pair_read(buffer_bytes(&pem), folder, name, ret_pair, problem);
	secret_fini(&pem);
	return e;
}

enum err pair_save(const char *folder, const char *name, const struct pair *pair,
		   char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer pem = BUFFER_INIT(PAIR_FILE_BYTES_MAX);
	enum err e =
		key_print(pair->key, &pem) && certificate_print(pair->certificate, &pem)
			? file_replace(folder, name, buffer_bytes(&pem), problem)
			: problem_of_openssl(problem, "encode a private key and its certificate");

	secret_fini(&pem);
	return e;
}

enum err pair_make(const struct pair *ca, int64_t until_s, struct pair *ret_pair,
		   char problem[ENROL_PROBLEM_BYTES])
{
	struct pair pair = {.key = key_make()};
	struct certificate_order order = {
		.kind = ca ? CERTIFICATE_HUB : CERTIFICATE_CA,
		.key = pair.key,
		.ca = ca ? ca->certificate : NULL,
		.ca_key = ca ? ca->key : pair.key,
		.from_s = 0, /* also for a site whose clock says 1970 */
		.until_s = until_s,
	};

	pair.certificate = pair.key ? certificate_make(&order) : NULL;
	if (pair.certificate) {
		*ret_pair = pair;
		return ERR_OK;
	}
	pair_fini(&pair);
	return problem_of_openssl(problem, "generate a private key and its certificate");
}
