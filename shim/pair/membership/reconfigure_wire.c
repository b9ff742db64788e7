/* SPDX-License-Identifier: Apache-2.0 */
/* reconfigure_wire.c - the Settings message. */
#include "api/proto/pair_settings.pb-c.h"
#include "shim/pair/membership/reconfigure_internal.h"

#include <stdio.h>
#include <string.h>

#define MESSAGE_BYTES_MAX 4096

/* --- sending ---------------------------------------------------------------------------------- */

static Kedge__Settings__Witness encode_witness(struct witness_setting *setting)
{
	Kedge__Settings__Witness witness = KEDGE__SETTINGS__WITNESS__INIT;

	witness.address = setting->address;
	witness.key = (ProtobufCBinaryData){sizeof(setting->key), setting->key};
	witness.credential =
		(ProtobufCBinaryData){sizeof(setting->credential), setting->credential};
	return witness;
}

void settings_send(struct reconfigure *change, uint64_t answers, const char *refusal)
{
	struct member_record *member = &change->core->state.member;
	struct proposal *own = &change->own;
	enum reconfigure_stage stage = change->stage;
	struct witness_setting current = witness_setting_of(member);
	Kedge__Settings__Settings message = KEDGE__SETTINGS__SETTINGS__INIT;
	Kedge__Settings__Proposal proposal = KEDGE__SETTINGS__PROPOSAL__INIT;
	Kedge__Settings__Witness witness = encode_witness(&current);
	Kedge__Settings__Witness new_witness = encode_witness(&own->witness);
	const char *addresses[TRANSPORT_ADDRESSES_MAX + 1],
		*new_addresses[TRANSPORT_ADDRESSES_MAX + 1];
	uint8_t packed[MESSAGE_BYTES_MAX];

	/* After a failed write, the disk may not have the settings that are in memory. */
	if (change->core->is_fatal)
		return;
	message.member = (ProtobufCBinaryData){PAIR_ID_BYTES, member->id};
	message.generation = member->generation;
	message.witness = &witness;
	message.witness_moves = member->witness_moves;
	message.policy = member->is_available ? KEDGE__SETTINGS__POLICY__AVAILABLE
					      : KEDGE__SETTINGS__POLICY__SAFE;
	message.n_addresses = addresses_list(member->listen, addresses);
	message.addresses = (char **)(uintptr_t)addresses;
	message.pending = member->is_change_pending;
	message.answers = answers;
	message.refusal = (char *)(uintptr_t)refusal;
	if (stage == RECONFIGURE_PROPOSED || stage == RECONFIGURE_REGISTERING) {
		proposal.id = own->id;
		proposal.epoch = own->epoch;
		proposal.policy = (Kedge__Settings__Policy)own->policy;
		proposal.witness = own->changes_witness ? &new_witness : NULL;
		proposal.n_addresses = addresses_list(own->addresses.list, new_addresses);
		proposal.addresses = (char **)(uintptr_t)new_addresses;
		message.proposal = &proposal;
	}
	/* If the message is lost, so is its session, and the next session begins with another. */
	if (change->core->transport &&
	    kedge__settings__settings__get_packed_size(&message) <= sizeof(packed))
		transport_send(change->core->transport, 0, TRANSPORT_CONTROL,
			       bytes_of(packed, kedge__settings__settings__pack(&message, packed)));
}

/* --- receiving -------------------------------------------------------------------------------- */

static bool decode_witness(const Kedge__Settings__Witness *witness, struct witness_setting *to)
{
	if (!witness || strlen(witness->address) >= sizeof(to->address) ||
	    witness->key.len != sizeof(to->key) ||
	    witness->credential.len != sizeof(to->credential))
		return false;
	memcpy(to->address, witness->address, strlen(witness->address));
	memcpy(to->key, witness->key.data, sizeof(to->key));
	memcpy(to->credential, witness->credential.data, sizeof(to->credential));
	return true;
}

static bool decode_addresses(char **list, size_t count, struct addresses *to)
{
	for (size_t i = 0; i < count; i++)
		if (!addresses_add(to, list[i]))
			return false;
	return true;
}

static bool decode_policy(Kedge__Settings__Policy policy, enum pair_policy *to)
{
	*to = (enum pair_policy)policy;
	return (unsigned)policy <= POLICY_AVAILABLE;
}

static bool decode_proposal(const Kedge__Settings__Proposal *proposal, struct proposal *to)
{
	to->id = proposal->id;
	to->epoch = proposal->epoch;
	to->changes_witness = proposal->witness != NULL;
	return to->id && decode_policy(proposal->policy, &to->policy) &&
	       (!proposal->witness || decode_witness(proposal->witness, &to->witness)) &&
	       decode_addresses(proposal->addresses, proposal->n_addresses, &to->addresses);
}

bool settings_decode(struct bytes bytes, struct settings_message *ret_message)
{
	Kedge__Settings__Settings *in =
		kedge__settings__settings__unpack(NULL, bytes.size, bytes.data);
	struct settings_message message = {0};
	bool ok = in && in->member.len == PAIR_ID_BYTES &&
		  decode_policy(in->policy, &message.policy) &&
		  decode_witness(in->witness, &message.witness) &&
		  decode_addresses(in->addresses, in->n_addresses, &message.addresses) &&
		  (!in->proposal || decode_proposal(in->proposal, &message.proposal));

	if (ok) {
		memcpy(message.member, in->member.data, PAIR_ID_BYTES);
		message.generation = in->generation;
		message.witness_moves = in->witness_moves;
		message.is_pending = in->pending;
		message.answers = in->answers;
		snprintf(message.refusal, sizeof(message.refusal), "%s", in->refusal);
		*ret_message = message;
	}
	if (in)
		kedge__settings__settings__free_unpacked(in, NULL);
	return ok;
}
