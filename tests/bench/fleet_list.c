/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/bench/fleet.h"

#include "shim/base/clock.h"
#include "sync/enrol/hub_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

static char *text_of_buffer(struct buffer *buffer)
{
	char *text = strndup((const char *)buffer_bytes(buffer).data, buffer_bytes(buffer).size);

	buffer_fini(buffer);
	return text;
}

static void enter(const struct pair *ca, struct site_list *list, EVP_PKEY *key, int64_t now_s,
		  struct fleet_site *member)
{
	struct buffer pem = BUFFER_INIT(64 * KIB);
	const struct certificate_order order = {
		.kind = CERTIFICATE_SITE,
		.name = member->name,
		.key = key,
		.ca = ca->certificate,
		.ca_key = ca->key,
		.until_s = now_s + ENROL_SITE_DAYS * DAY_S,
	};
	X509 *certificate = certificate_make(&order);
	struct enrol_site *site = list_insert(list, member->name);

	if (!site || !certificate || !certificate_print(certificate, &pem) ||
	    !certificate_serial(certificate, site->serial) || !key_fingerprint(key, site->key) ||
	    getrandom(site->cluster.bytes, SITE_BYTES, 0) != SITE_BYTES)
		fleet_die("no certificate for a site");
	site->state = SITE_JOINED;
	site->added_s = site->joined_s = site->token_expires_s = now_s;
	site->expires_s = order.until_s;
	member->cluster = site->cluster;
	member->certificate = text_of_buffer(&pem);
	X509_free(certificate);
}

void fleet_enter(const char *hub_folder, size_t count, struct fleet_list *ret_list)
{
	int64_t now_s = clock_system.wall_ms(clock_system.context) / MS_PER_SECOND;
	struct buffer pem = BUFFER_INIT(64 * KIB), ca = BUFFER_INIT(64 * KIB);
	char problem[ENROL_PROBLEM_BYTES];
	struct hub_change change;
	struct enrol_hub *hub;
	EVP_PKEY *key = key_make();

	ret_list->sites = calloc(count + 1, sizeof(*ret_list->sites));
	if (!ret_list->sites)
		fleet_die("out of memory");
	if (enrol_hub_open(hub_folder, now_s, &hub, problem) ||
	    hub_change_begin(hub, &change, problem))
		fleet_die(problem);
	for (size_t i = 0; i < count; i++) {
		snprintf(ret_list->sites[i].name, FLEET_SITE_NAME_BYTES, "s%05zu", i + 1);
		enter(hub_issuer(hub), &change.draft, key, now_s, &ret_list->sites[i]);
	}
	if (hub_change_end(&change, ERR_OK, now_s, problem))
		fleet_die(problem);
	if (!key_print(key, &pem) || !certificate_print(hub->ca.certificate, &ca))
		fleet_die("the key cannot be printed");
	ret_list->key = text_of_buffer(&pem);
	ret_list->ca = text_of_buffer(&ca);
	EVP_PKEY_free(key);
	enrol_hub_close(hub);
}
