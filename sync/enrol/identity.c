/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/identity.h"

#include "sync/enrol/file.h"
#include "sync/enrol/message.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/text.h"

#define IDENTITY_BYTES_MAX (64 * KIB) /* ours have 2.5 KiB */
#define IDENTITY_VERSION "1"

void identity_fini(struct identity_file *identity)
{
	pair_fini(&identity->pair);
	for (size_t i = 0; i < identity->ca_count; i++)
		X509_free(identity->ca[i]);
	*identity = (struct identity_file){0};
}

/* --- writing ---------------------------------------------------------------------------------- */

bool identity_print_ca(const struct identity_file *identity, struct buffer *pem)
{
	bool ok = true;

	for (size_t i = 0; ok && i < identity->ca_count; i++)
		ok = certificate_print(identity->ca[i], pem);
	return ok;
}

static bool print_about(const struct enrol_identity *about, struct buffer *text)
{
	bool ok = buffer_append_format(text,
				       "# The identity of this site, written by `kedge join`. Keep "
				       "the private key below secret.\nversion: " IDENTITY_VERSION
				       "\nsite: %s\nprofile: %s\n",
				       about->name, enrol_profile_name(about->is_shared)) &&
		  put_hex(text, "cluster", bytes_of(about->cluster.bytes, SITE_BYTES)) &&
		  put_time(text, "issued", about->issued_s);

	for (size_t i = 0; ok && i < about->hub_count; i++)
		ok = buffer_append_format(text, "hub: %s\n", about->hubs[i]);
	return ok;
}

enum err identity_save(const char *folder, const struct identity_file *identity,
		       char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(IDENTITY_BYTES_MAX);
	enum err e = print_about(&identity->about, &text) && key_print(identity->pair.key, &text) &&
				     certificate_print(identity->pair.certificate, &text) &&
				     identity_print_ca(identity, &text)
			     ? file_replace(folder, IDENTITY_FILE, buffer_bytes(&text), problem)
			     : problem_of_openssl(problem, "encode the site's identity");

	secret_fini(&text);
	return e;
}

/* --- reading ---------------------------------------------------------------------------------- */

static bool take_hub(struct bytes value, struct enrol_identity *about)
{
	char problem[ENROL_PROBLEM_BYTES];

	return about->hub_count < ENROL_ADDRESSES_MAX && hub_address_is_valid(value, problem) &&
	       take_text(value, about->hubs[about->hub_count++], ENROL_ADDRESS_BYTES_MAX + 1);
}

static bool take_value(struct bytes name, struct bytes value, struct enrol_identity *about)
{
	char problem[ENROL_PROBLEM_BYTES];

	if (bytes_equal(name, BYTES_LITERAL("version")))
		return bytes_equal(value, BYTES_LITERAL(IDENTITY_VERSION));
	if (bytes_equal(name, BYTES_LITERAL("site")))
		return site_name_is_valid(value, problem) &&
		       take_text(value, about->name, sizeof(about->name));
	if (bytes_equal(name, BYTES_LITERAL("profile")))
		return take_profile(value, &about->is_shared);
	if (bytes_equal(name, BYTES_LITERAL("cluster")))
		return take_hex(value, about->cluster.bytes, SITE_BYTES);
	if (bytes_equal(name, BYTES_LITERAL("issued")))
		return take_time(value, &about->issued_s);
	return bytes_equal(name, BYTES_LITERAL("hub")) && take_hub(value, about);
}

/* The lines before the key. */
static bool take_about(struct bytes text, struct enrol_identity *about)
{
	static const struct bytes begin = BYTES_LITERAL("-----BEGIN ");
	struct bytes line, name, value;

	while (line_next(&text, &line)) {
		if (line.size > begin.size && !memcmp(line.data, begin.data, begin.size))
			break;
		if (!line.size || line.data[0] == '#')
			continue;
		if (!line_split(line, &name, &value) || !take_value(name, value, about))
			return false;
	}
	return about->name[0] && about->issued_s && about->hub_count;
}

bool identity_parse(struct bytes text, struct identity_file *identity)
{
	X509 *ca;

	if (!take_about(text, &identity->about))
		return false;
	identity->pair =
		(struct pair){.key = key_read(text), .certificate = certificate_read(text, 0)};
	while (identity->ca_count < ENROL_CAS_MAX &&
	       (ca = certificate_read(text, identity->ca_count + 1)))
		identity->ca[identity->ca_count++] = ca;
	if (!identity->pair.key || !identity->pair.certificate || !identity->ca_count)
		return false;
	identity->about.expires_s = certificate_until_s(identity->pair.certificate);
	return certificate_is_of_key(identity->pair.certificate, identity->pair.key) &&
	       certificate_is_named(identity->pair.certificate, identity->about.name);
}

enum err identity_load(const char *folder, struct identity_file *ret_identity,
		       char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(IDENTITY_BYTES_MAX);
	struct identity_file identity = {0};
	bool found = false;
	enum err e = file_read(folder, IDENTITY_FILE, &text, &found, problem);

	if (!e && found && !identity_parse(buffer_bytes(&text), &identity))
		e = problem_say(
			problem, ERR_DAMAGED,
			"%.200s/" IDENTITY_FILE
			" is corrupt. Restore it from a backup, or run `kedge join "
			"--replace -` with a new token from `kedge site replace NAME` at the hub",
			folder);
	secret_fini(&text);
	if (e)
		identity_fini(&identity);
	*ret_identity = identity;
	return e;
}

/* --- answers ---------------------------------------------------------------------------------- */

static enum err refuse(const char *what, char problem[ENROL_PROBLEM_BYTES])
{
	return problem_say(problem, ERR_MALFORMED,
			   "cannot use the hub's answer: %s. Check that the address leads to the "
			   "hub that issued the token, and that both run the same version of kedge",
			   what);
}

static bool is_known(const struct identity_wanted *wanted, const X509 *ca)
{
	for (size_t i = 0; i < wanted->ca_count; i++)
		if (!X509_cmp(wanted->ca[i], ca))
			return true;
	return false;
}

static enum err take_cas(const struct identity_wanted *wanted, const struct enrol_answer *answer,
			 struct identity_file *identity, char problem[ENROL_PROBLEM_BYTES])
{
	bool known = false, issued = false;

	for (size_t i = 0; i < answer->ca_count; i++) {
		X509 *ca = certificate_of_der(answer->ca[i]);

		if (!ca)
			return refuse("a CA certificate is malformed", problem);
		identity->ca[identity->ca_count++] = ca;
		known = known || is_known(wanted, ca);
		issued = issued || certificate_is_from(identity->pair.certificate, ca);
	}
	if (!known)
		return refuse("the CA that this site trusts is missing", problem);
	return issued ? ERR_OK : refuse("the certificate is not signed by the hub's CA", problem);
}

static enum err take_certificate(const struct identity_wanted *wanted,
				 const struct enrol_answer *answer, struct identity_file *identity,
				 char problem[ENROL_PROBLEM_BYTES])
{
	X509 *certificate = certificate_of_der(answer->certificate);

	if (!certificate)
		return refuse("the certificate is missing", problem);
	identity->pair.certificate = certificate;
	if (!certificate_is_of_key(certificate, wanted->key))
		return refuse("the certificate is for another key", problem);
	if (!certificate_is_named(certificate, wanted->name))
		return refuse("the certificate is for another site", problem);
	EVP_PKEY_up_ref(wanted->key);
	identity->pair.key = wanted->key;
	identity->about.expires_s = certificate_until_s(certificate);
	return identity->about.expires_s > answer->issued_s
		       ? ERR_OK
		       : refuse("the certificate has expired", problem);
}

enum err identity_of_answer(const struct identity_wanted *wanted, struct bytes bytes,
			    struct identity_file *ret_identity, char problem[ENROL_PROBLEM_BYTES])
{
	struct identity_file identity = {0};
	struct enrol_answer answer;
	enum err e = enrol_answer_decode(bytes, &answer)
			     ? refuse("the message is malformed", problem)
			     : ERR_OK;

	if (e)
		return e;
	take_text(bytes_of_string(wanted->name), identity.about.name, sizeof(identity.about.name));
	identity.about.is_shared = answer.is_shared;
	identity.about.cluster = answer.cluster;
	identity.about.issued_s = answer.issued_s;
	e = take_certificate(wanted, &answer, &identity, problem);
	if (!e)
		e = take_cas(wanted, &answer, &identity, problem);
	if (e)
		identity_fini(&identity);
	else
		*ret_identity = identity;
	return e;
}
