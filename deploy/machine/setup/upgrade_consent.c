/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/upgrade_consent.h"

#include "deploy/machine/setup/programs.h"
#include "deploy/machine/system/bounded.h"
#include "deploy/machine/system/systemctl.h"
#include "deploy/machine/system/upgrade_source.h"
#include "shim/base/base64.h"
#include "shim/base/slice.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "sync/core/object/object_json.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define KEY_FILE_BYTES_MAX ((size_t)1024 * 1024)
#define DPKG_TIMEOUT_S 60
#define TIMER_LINK "/etc/systemd/system/timers.target.wants/" UPGRADE_TIMER

/* --- the address ------------------------------------------------------------------------------ */

/* White space separates the fields of apt's files. */
static bool is_one_word(const char *text)
{
	while (isgraph((unsigned char)*text))
		text++;
	return !*text;
}

/* Returns the length of SCHEME://HOST:PORT, or 0 if the URL names no web server. */
static size_t server_length(const char *url)
{
	struct bytes rest = bytes_of_string(url);

	if ((!slice_skip(&rest, "https://") && !slice_skip(&rest, "http://")) ||
	    !slice_until(rest, '/').size)
		return 0;
	return strlen(url) - rest.size + slice_until(rest, '/').size;
}

static void decode_percent(struct bytes text, char *to)
{
	for (size_t i = 0; i < text.size; i++, to++) {
		const uint8_t *at = text.data + i;

		*to = (char)*at;
		if (*at == '%' && i + 2 < text.size && isxdigit(at[1]) && isxdigit(at[2])) {
			*to = (char)strtol((char[]){(char)at[1], (char)at[2], 0}, NULL, 16);
			i += 2;
		}
	}
	*to = 0;
}

/* The credentials get a file of their own, because the URL appears in reports to the hub. */
static bool take_url(const char *given, struct upgrade_consent *consent)
{
	char *url = consent->url, *at, *host;
	struct bytes credentials;

	if (snprintf(url, HOST_VALUE_BYTES, "%s", given) >= HOST_VALUE_BYTES)
		return setup_fail("the URL of --upgrades is too long");
	consent->login[0] = consent->password[0] = 0;
	at = memrchr(url, '@', server_length(url));
	if (!at)
		return true;
	host = url + strcspn(url, "/") + 2;
	credentials = bytes_of(host, (size_t)(at - host));
	decode_percent(slice_cut(&credentials, ':'), consent->login);
	decode_percent(credentials, consent->password);
	memmove(host, at + 1, strlen(at + 1) + 1);
	return true;
}

/* The messages do not repeat the URL, because a malformed one may still have its password. */
static bool check_url(const struct upgrade_consent *consent)
{
	const char *url = consent->url;

	if (!server_length(url) && strncmp(url, "file:/", strlen("file:/")) != 0)
		return setup_fail("--upgrades needs `off`, or a URL that begins with https://, "
				  "http:// or file:/");
	if (!is_one_word(url) || strpbrk(url, "@?#\""))
		return setup_fail("the URL of --upgrades must name a directory, without a query. "
				  "Percent-encode special characters, such as / in a password");
	if (!consent->login[0] != !consent->password[0] || !is_one_word(consent->login) ||
	    !is_one_word(consent->password))
		return setup_fail("the credentials in the URL of --upgrades must have the form "
				  "USER:PASSWORD, in ASCII and without spaces");
	return true;
}

/* --- the plan --------------------------------------------------------------------------------- */

static bool read_key(const char *path, struct keyring *keyring)
{
	struct buffer file = BUFFER_INIT(KEY_FILE_BYTES_MAX);
	const int error = small_file_take(open(path, O_RDONLY | O_CLOEXEC), &file);
	const char *problem = error ? NULL : keyring_parse(buffer_bytes(&file), keyring);

	buffer_fini(&file);
	if (error)
		return setup_fail("cannot read %s: %s. Pass the repository's public key with "
				  "--upgrade-key",
				  path, strerror(error));
	return !problem || setup_fail("%s %s", path, problem);
}

static void read_files(struct upgrade_consent *consent)
{
	char text[HOST_FILE_BYTES];
	const char *field =
		host_file_read(UPGRADE_SOURCE_FILE, text) ? strstr(text, "URIs:") : NULL;

	if (field && sscanf(field, "URIs: %1023s", consent->url) == 1 &&
	    host_file_read(UPGRADE_AUTH_FILE, text))
		(void)sscanf(text, " machine %*s login %1023s password %1023s", consent->login,
			     consent->password);
}

static bool take_token(const json_t *fields, struct upgrade_consent *consent)
{
	const struct bytes key = bytes_of_string(object_json_text(fields, "key"));
	uint8_t data[BASE64_BYTES(KEYRING_BYTES_MAX)];
	size_t size;

	snprintf(consent->url, HOST_VALUE_BYTES, "%s", object_json_text(fields, "url"));
	snprintf(consent->login, HOST_VALUE_BYTES, "%s", object_json_text(fields, "login"));
	snprintf(consent->password, HOST_VALUE_BYTES, "%s", object_json_text(fields, "password"));
	return (key.size <= sizeof(data) && base64_decode(data, key, BASE64_URL, &size) &&
		!keyring_parse(bytes_of(data, size), &consent->keyring)) ||
	       setup_fail("this release cannot read the key for upgrades in the token. Upgrade "
			  "kedge on this machine");
}

bool upgrade_consent_add_to_token(const struct upgrade_consent *consent, json_t *token)
{
	char key[BASE64_BYTES(KEYRING_BYTES_MAX)];

	if (!consent->url[0])
		return true;
	base64_encode(key, bytes_of(consent->keyring.data, consent->keyring.size), BASE64_URL);
	return !json_object_set_new(token, "upgrades",
				    json_pack("{ss ss ss ss}", "url", consent->url, "key", key,
					      "login", consent->login, "password",
					      consent->password));
}

static bool check_package(void)
{
	static const char *const query[] = {"dpkg-query", "-Wf${db:Status-Status}", "kedge", NULL};
	struct buffer status = BUFFER_INIT(HOST_VALUE_BYTES);
	const bool is_installed = !bounded_command(DPKG_TIMEOUT_S, query, &status) &&
				  !slice_is(buffer_bytes(&status), "config-files") &&
				  !slice_is(buffer_bytes(&status), "not-installed");

	buffer_fini(&status);
	return is_installed ||
	       setup_fail("upgrades from the hub need the .deb package of kedge, which is not "
			  "installed. Install it, or pass `--upgrades off`");
}

bool upgrade_consent_load(const struct setup *setup, const json_t *token,
			  struct upgrade_consent *consent)
{
	const char *url = invocation_text(setup->call, "--upgrades");
	const char *key = invocation_text(setup->call, "--upgrade-key");
	const json_t *of_token = json_object_get(token, "upgrades");

	*consent = (struct upgrade_consent){.is_given = url || key || of_token};
	if (url && !strcmp(url, "off"))
		return !key || setup_fail("--upgrade-key has no effect with `--upgrades off`");
	read_files(consent);
	if (of_token && !take_token(of_token, consent))
		return false;
	if (!consent->url[0] && !(url && key))
		return !consent->is_given ||
		       setup_fail("to allow upgrades from the hub, pass both --upgrades URL and "
				  "--upgrade-key FILE");
	if ((key || !of_token) && !read_key(key ? key : UPGRADE_KEY_FILE, &consent->keyring))
		return false;
	return !consent->is_given ||
	       ((!url || take_url(url, consent)) && check_url(consent) && check_package());
}

void upgrade_consent_describe(struct setup *setup, const struct upgrade_consent *consent,
			      struct managed_files *files)
{
	struct managed_file *file =
		consent->is_given ? managed_files_add(files, UPGRADE_SOURCE_FILE, NULL) : NULL;

	if (!consent->url[0])
		return;
	if (file)
		managed_file_print(file, "Types: deb\nURIs: %s\nSuites: /\nSigned-By: %s\n",
				   consent->url, UPGRADE_KEY_FILE);
	setup_say(setup, SETUP_CHOICES,
		  "The hub can upgrade kedge to a version from %s. Packages run as root, so keep "
		  "the private key of that repository off the hub.%s",
		  consent->url,
		  consent->login[0] && !strncmp(consent->url, "http:", strlen("http:"))
			  ? " Without HTTPS, the password is sent unencrypted."
			  : "");
}

/* --- the changes ------------------------------------------------------------------------------ */

/* Empty contents remove the file. */
static bool update_file(struct setup *setup, const char *path, struct bytes contents, mode_t mode)
{
	char old[KEYRING_BYTES_MAX + 2];
	const ssize_t size = small_file_read(path, old, sizeof(old));

	if (size < 0 ? !contents.size : bytes_equal(contents, bytes_of(old, (size_t)size)))
		return true;
	setup_say(setup, SETUP_CHANGES, "%s %s.", contents.size ? "Write" : "Remove", path);
	if (setup->is_dry_run)
		return true;
	if (contents.size)
		return setup_write_file(path, contents, mode);
	return !unlink(path) || setup_fail("cannot remove %s: %s", path, strerror(errno));
}

/* apt verifies signatures as an unprivileged user, who must be able to read the key. */
static bool update_credentials(struct setup *setup, const struct upgrade_consent *consent)
{
	char auth[4 * HOST_VALUE_BYTES] = "";

	if (consent->login[0])
		snprintf(auth, sizeof(auth), "machine %.*s login %s password %s\n",
			 (int)server_length(consent->url), consent->url, consent->login,
			 consent->password);
	return update_file(setup, UPGRADE_KEY_FILE,
			   bytes_of(consent->keyring.data, consent->keyring.size), 0644) &&
	       update_file(setup, UPGRADE_AUTH_FILE, bytes_of_string(auth), 0600);
}

bool upgrade_consent_prepare(struct setup *setup, const struct upgrade_consent *consent)
{
	return !consent->is_given || !consent->url[0] || update_credentials(setup, consent);
}

static bool disable_timer(struct setup *setup)
{
	const bool is_active = unit_is_active(setup, UPGRADE_TIMER);
	char problem[PROBLEM_BYTES];

	if (!is_active && !user_path_exists(TIMER_LINK))
		return true;
	setup_say(setup, SETUP_CHANGES, "Stop and disable " UPGRADE_TIMER ".");
	return setup->is_dry_run ||
	       (systemctl_run("disable", UPGRADE_TIMER, problem) &&
		(!is_active || systemctl_run("stop", UPGRADE_TIMER, problem))) ||
	       setup_fail("%s", problem);
}

bool upgrade_consent_finish(struct setup *setup, const struct upgrade_consent *consent)
{
	const char *obstacle = unit_obstacle(UPGRADE_TIMER);

	if (!consent->url[0])
		return !consent->is_given ||
		       (disable_timer(setup) && update_credentials(setup, consent));
	if (consent->is_given)
		setup_say(setup, SETUP_NEXT_STEPS,
			  "Run `kedge upgrade check` to test the repository and its key.");
	if (!obstacle)
		return unit_bring_up(setup, UPGRADE_TIMER);
	setup_say(setup, SETUP_CHOICES, "No upgrade begins while " UPGRADE_TIMER " is %s.",
		  obstacle);
	return true;
}
