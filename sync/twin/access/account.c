/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/access/account.h"

#include "shim/base/base64.h"
#include "shim/base/encoding.h"
#include "shim/base/slice.h"
#include "sync/apiclient/connection.h"
#include "sync/core/object/object_json.h"
#include "sync/core/rules/site_secrets.h"

#include <ctype.h>

#define SECRET "Secret kube-system/" POD_ACCESS_SECRET

static bool take_token(struct access_account *account, struct bytes text)
{
	text = encoding_skip_mark(text);
	while (text.size && isspace(text.data[text.size - 1]))
		text.size--;
	for (size_t i = 0; i < text.size; i++)
		if (text.data[i] <= ' ' || text.data[i] > '~')
			return false;
	account->token = BUFFER_INIT(ACCESS_TOKEN_BYTES_MAX);
	return text.size && buffer_append(&account->token, text);
}

static bool take_ca(struct access_account *account, struct bytes pem)
{
	account->tls = api_tls_new(pem);
	return account->tls;
}

typedef bool take_fn(struct access_account *account, struct bytes text);

static bool take_entry(struct access_account *account, const json_t *secret, const char *name,
		       take_fn *take)
{
	const char *text =
		json_string_value(json_object_get(json_object_get(secret, "data"), name));
	struct bytes encoded = slice_until(bytes_of_string(text ? text : ""), '=');
	uint8_t *decoded = malloc(encoded.size + 1);
	size_t size;
	bool is_taken = decoded && base64_decode(decoded, encoded, BASE64_STANDARD, &size) &&
			take(account, bytes_of(decoded, size));

	free(decoded);
	return is_taken;
}

bool access_account_from_secret(struct access_account *account, struct bytes secret,
				struct access_error *error)
{
	enum object_json_result result;
	struct object_json object;
	bool is_complete;

	if (!secret.size)
		return access_unavailable(
			error,
			"At the site, run `kedge setup show pod-access.yaml | kubectl apply -f -`",
			"the site has no " SECRET);
	result = object_json_decode(secret, NULL, &object);
	if (result != OBJECT_JSON_OK)
		return access_unavailable(error,
					  "Save the entries token and ca.crt as files at the site, "
					  "and set `pod-access-token-dir`",
					  "the site cannot read its " SECRET ": %s",
					  object_json_problem(result));
	is_complete = take_entry(account, object.json, "token", take_token) &&
		      take_entry(account, object.json, "ca.crt", take_ca);
	json_decref(object.json);
	return is_complete ||
	       access_unavailable(error, "Check that kube-controller-manager runs at the site",
				  "the site's " SECRET " lacks a valid token or ca.crt");
}

bool access_account_from_directory(struct access_account *account, struct token_files **files,
				   const char *directory, struct access_error *error)
{
	static const struct {
		const char *name;
		take_fn *take;
	} entries[] = {{"token", take_token}, {"ca.crt", take_ca}};

	for (size_t i = 0; i < sizeof(entries) / sizeof(*entries); i++) {
		char path[PATH_MAX + NAME_MAX];
		struct bytes text;
		int reason;

		snprintf(path, sizeof(path), "%s/%s", directory, entries[i].name);
		reason = token_files_read(files, path, &text);
		if (reason || !entries[i].take(account, text))
			return access_unavailable(
				error,
				"Save the decoded entry of that name from the " SECRET
				" there, as ASCII text that kedge may read",
				"the site cannot use %.200s: %s", path,
				reason ? strerror(reason) : "its content is not valid");
	}
	return true;
}

void access_account_fini(struct access_account *account)
{
	buffer_fini(&account->token);
	SSL_CTX_free(account->tls);
	account->tls = NULL;
}
