/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/print.h"

#include "shim/base/slice.h"
#include "shim/output/text_table.h"
#include "sync/enrol/list.h"
#include "sync/enrol/text.h"

static const char *addresses_of(const struct enrol_site *site, const json_t *addresses)
{
	return json_string_value(json_object_get(addresses, site->name));
}

static bool put_row(const struct enrol_site *site, const json_t *addresses,
		    struct text_table *table)
{
	const char *state = addresses_of(site, addresses);
	bool is_invited = site->state == SITE_INVITED, is_removed = site->state == SITE_REMOVED;
	int64_t since_s = is_removed ? site->removed_s : site->joined_s;
	char since[TIME_TEXT_BYTES], until[TIME_TEXT_BYTES];

	time_print(is_invited ? site->added_s : since_s, since);
	time_print(is_invited ? site->token_expires_s : site->expires_s, until);
	return text_table_add_row(
		table, (const char *[]){site->name, list_state_words[site->state],
					enrol_profile_name(site->is_shared), since,
					is_removed ? "-" : until,
					site->namespaces[0] ? site->namespaces : "all",
					!state && json_object_size(addresses) ? "-" : state, NULL});
}

enum err enrol_print_table(const struct enrol_site *sites, size_t count, const json_t *addresses)
{
	struct text_table table;
	bool ok;

	text_table_init(&table, stdout);
	ok = text_table_add_row(
		&table,
		(const char *[]){"SITE", "STATE", "PROFILE", "SINCE", "TOKEN/CERTIFICATE EXPIRES",
				 "NAMESPACES", json_object_size(addresses) ? "HUB-ADDRESSES" : NULL,
				 NULL});
	for (size_t i = 0; ok && i < count; i++)
		ok = put_row(&sites[i], addresses, &table);
	text_table_fini(&table);
	return ok ? ERR_OK : fault(ERR_NOMEM, "the site list");
}

static void put_object(const struct enrol_site *site, const char *addresses, struct out *out)
{
	char hex[2 * ENROL_KEY_BYTES + 1];

	out_begin(out, NULL);
	out_format(out, "name", "%s", site->name);
	out_format(out, "state", "%s", list_state_words[site->state]);
	out_format(out, "profile", "%s", enrol_profile_name(site->is_shared));
	/* out_json() does not count towards OUT_BYTES_MAX, which a full list would exceed. */
	out_json(out, "namespaces", out_json_text(bytes_of_string(site->namespaces)));
	out_format(out, "cluster", "%s", slice_hex(site->cluster.bytes, SITE_BYTES, hex));
	out_time(out, "added", site->added_s * 1000);
	out_time(out, "tokenExpires", site->token_expires_s * 1000);
	if (site->state != SITE_INVITED) {
		out_time(out, "joined", site->joined_s * 1000);
		out_format(out, "key", "%s", slice_hex(site->key, ENROL_KEY_BYTES, hex));
		out_format(out, "serial", "%s", site->serial);
		out_time(out, "certificateExpires", site->expires_s * 1000);
	}
	if (site->state == SITE_REMOVED)
		out_time(out, "removed", site->removed_s * 1000);
	if (addresses)
		out_json(out, "hubAddresses", json_string(addresses));
	out_end(out);
}

void enrol_print_json(const struct enrol_site *sites, size_t count, const json_t *addresses,
		      struct out *out)
{
	out_init_compact(out, json_array());
	for (size_t i = 0; i < count; i++)
		put_object(&sites[i], addresses_of(&sites[i], addresses), out);
}
