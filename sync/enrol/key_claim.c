/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/key_claim.h"

#include "sync/core/wire.h"
#include "sync/enrol/file.h"
#include "sync/enrol/site_keys.h"
#include "sync/enrol/text.h"

#define PREFIX_BYTES 8
#define DAY_S INT64_C(86400)

void key_claim_make(const char *data_dir, struct buffer *claim)
{
	char sync_dir[PATH_BYTES], problem[ENROL_PROBLEM_BYTES];
	uint8_t fingerprint[KEY_FINGERPRINT_BYTES];
	struct site_keys keys = {.count = 0};
	bool ok = !site_keys_load(folder_of(data_dir, sync_dir), &keys, problem) &&
		  !keys.is_corrupt && wire_put_bytes(claim, bytes_of_string(keys.about.name)) &&
		  wire_put_number(claim, (uint64_t)keys.about.issued_s);

	for (size_t i = 0; ok && i < keys.count; i++)
		ok = key_fingerprint(keys.list[i], fingerprint) &&
		     buffer_append(claim, bytes_of(fingerprint, PREFIX_BYTES));
	if (!ok)
		claim->size = 0;
	site_keys_fini(&keys);
}

/* An earlier certificate is from before `kedge site replace`, and a later one shows that the hub
 * was restored.  Such a pair cannot sync, but must still be able to fail over. */
static bool is_of_entry(const struct enrol_site *site, int64_t issued_s)
{
	return site->state == SITE_JOINED && issued_s >= site->joined_s &&
	       issued_s <= site->expires_s - ENROL_SITE_DAYS * DAY_S;
}

bool key_claim_is_replaced(struct enrol_hub *hub, struct bytes claim)
{
	char name[ENROL_NAME_BYTES_MAX + 1];
	struct wire wire = wire_of(claim);
	struct enrol_site site;
	struct bytes field;
	uint64_t issued_s;

	if (!wire_take_bytes(&wire, ENROL_NAME_BYTES_MAX, &field) ||
	    !take_text(field, name, sizeof(name)) ||
	    !wire_take_number(&wire, ENROL_TIME_S_MAX, &issued_s) ||
	    !enrol_hub_find(hub, name, &site) || !is_of_entry(&site, (int64_t)issued_s))
		return false;
	while (wire_take_fixed(&wire, PREFIX_BYTES, &field))
		if (!memcmp(field.data, site.key, PREFIX_BYTES))
			return false;
	return true;
}
