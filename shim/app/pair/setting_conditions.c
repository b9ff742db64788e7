/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/setting_conditions.h"

#include <stdio.h>

#define SET_ADDRESS \
	"If the network has changed, run `kedge setup k3s --virtual-ip IP` on each machine. If" \
	" kedge has not set up k3s, run `kedge pair set --address IP:PORT --peer-address" \
	" IP:PORT`. Otherwise, check the cable and the DHCP server."
#define SET_SAME_VALUE \
	"Configure the same value on both members. Then run `systemctl restart kedge` on the" \
	" member that you changed."

void pair_setting_conditions(const struct pair_view *view, pair_condition_fn *fn, void *context)
{
	char cause[CONDITION_TEXT_BYTES];

	if (view->lacks_address) {
		snprintf(cause, sizeof(cause),
			 "The pair expects this member at %s, but the machine lacks that address.",
			 view->status.addresses[0]);
		fn(context,
		   &(struct pair_condition){CONDITION_ADDRESS_MISSING, cause, SET_ADDRESS});
	}
	for (size_t i = 0; i < view->mismatch_count; i++) {
		const struct setting_mismatch *setting = &view->mismatches[i];

		snprintf(cause, sizeof(cause),
			 "The setting `%s` is \"%s\" on this member and \"%s\" on the other, so"
			 " behavior changes at a failover.",
			 setting->name, setting->here, setting->there);
		fn(context,
		   &(struct pair_condition){CONDITION_SETTING_MISMATCH, cause, SET_SAME_VALUE});
	}
}
