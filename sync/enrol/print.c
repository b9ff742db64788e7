/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/print.h"

#include "shim/base/slice.h"
#include "sync/enrol/list.h"
#include "sync/enrol/text.h"

static enum err ended(bool ok)
{
	return ok ? ERR_OK : fault(ERR_NOMEM, "the site list");
}

/* --- for people ------------------------------------------------------------------------------- */

static bool put_row(const struct enrol_site *site, struct buffer *text)
{
	bool is_invited = site->state == SITE_INVITED, is_removed = site->state == SITE_REMOVED;
	char since[TIME_TEXT_BYTES], until[TIME_TEXT_BYTES];

	time_print(is_invited	? site->added_s
		   : is_removed ? site->removed_s
				: site->joined_s,
		   since);
	time_print(is_invited ? site->token_expires_s : site->expires_s, until);
	return buffer_append_format(
		text, "%-24s %-8s %-8s %-21s %-27s %s\n", site->name, list_state_words[site->state],
		rules_profile_words[site->profile], since, is_removed ? "-" : until,
		site->namespaces[0] ? site->namespaces : "all");
}

enum err enrol_print_table(const struct enrol_site *sites, size_t count, struct buffer *text)
{
	bool ok =
		buffer_append_format(text, "%-24s %-8s %-8s %-21s %-27s %s\n", "SITE", "STATE",
				     "PROFILE", "SINCE", "TOKEN/CERTIFICATE EXPIRES", "NAMESPACES");

	for (size_t i = 0; ok && i < count; i++)
		ok = put_row(&sites[i], text);
	return ended(ok);
}

/* --- for programs ----------------------------------------------------------------------------- */

/* Names, words, times and digits hold nothing that JSON would escape. */
static bool put_member(struct buffer *text, const char *name, const char *value)
{
	return buffer_append_format(text, ",\"%s\":\"%s\"", name, value);
}

static bool put_member_time(struct buffer *text, const char *name, int64_t time_s)
{
	char value[TIME_TEXT_BYTES];

	return put_member(text, name, time_print(time_s, value));
}

static bool put_member_hex(struct buffer *text, const char *name, struct bytes value)
{
	char digits[2 * ENROL_KEY_BYTES + 1];

	return put_member(text, name, slice_hex(value.data, value.size, digits));
}

static bool put_joined(const struct enrol_site *site, struct buffer *text)
{
	return put_member_time(text, "joined", site->joined_s) &&
	       put_member_hex(text, "key", bytes_of(site->key, ENROL_KEY_BYTES)) &&
	       put_member(text, "serial", site->serial) &&
	       put_member_time(text, "certificateExpires", site->expires_s) &&
	       (site->state != SITE_REMOVED || put_member_time(text, "removed", site->removed_s));
}

static bool put_object(const struct enrol_site *site, struct buffer *text)
{
	return buffer_append_format(text, "{\"name\":\"%s\"", site->name) &&
	       put_member(text, "state", list_state_words[site->state]) &&
	       put_member(text, "profile", rules_profile_words[site->profile]) &&
	       put_member(text, "namespaces", site->namespaces) &&
	       put_member_hex(text, "cluster", bytes_of(site->cluster.bytes, SITE_BYTES)) &&
	       put_member_time(text, "added", site->added_s) &&
	       put_member_time(text, "tokenExpires", site->token_expires_s) &&
	       (site->state == SITE_INVITED || put_joined(site, text)) &&
	       buffer_append(text, BYTES_LITERAL("}"));
}

enum err enrol_print_json(const struct enrol_site *sites, size_t count, struct buffer *text)
{
	bool ok = buffer_append(text, BYTES_LITERAL("["));

	for (size_t i = 0; ok && i < count; i++)
		ok = (!i || buffer_append(text, BYTES_LITERAL(",\n "))) &&
		     put_object(&sites[i], text);
	return ended(ok && buffer_append(text, BYTES_LITERAL("]\n")));
}
