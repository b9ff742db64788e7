/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/forward/pair_member.h"

#include "shim/pair/replication/in_sync.h"

#include <stdio.h>
#include <stdlib.h>

#define OTHER_BYTES_MAX (4 * 1024 * 1024) /* name and URLs; more than a command line holds */

/* --- lifecycle -------------------------------------------------------------------------------- */

enum err pair_member_new(struct pair_member **ret_member)
{
	struct pair_member *member = calloc(1, sizeof(*member));

	if (!member)
		return fault(ERR_NOMEM, "the member of a pair");
	pair_settings_init(&member->settings);
	arena_init(&member->other_memory, OTHER_BYTES_MAX);
	atomic_init(&member->lead, LEAD_NOBODY);
	member->in_sync_fd = -1;
	*ret_member = member;
	return ERR_OK;
}

void pair_member_open(struct pair_member *member, const char *data_dir, uint64_t pair,
		      uint64_t starts)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct pair_state state;

	pair_term_open(&member->term, data_dir, pair, starts);
	member->in_sync_fd = in_sync_open(data_dir);
	if (pair_state_open(data_dir, &state, problem))
		return;
	pair_term_set_epoch(&member->term, state.member.facts.epoch);
	for (size_t i = 0; i < TRANSPORT_ADDRESSES_MAX && state.member.listen[i][0]; i++) {
		snprintf(member->url_texts[i], sizeof(member->url_texts[i]), "https://%s",
			 state.member.listen[i]);
		member->urls[i] = member->url_texts[i];
	}
	pair_state_close(&state);
}

void pair_member_free(struct pair_member *member)
{
	if (!member)
		return;
	in_sync_close(member->in_sync_fd);
	arena_fini(&member->other_memory);
	pair_settings_fini(&member->settings);
	free(member);
}

/* --- the leader ------------------------------------------------------------------------------- */

static bool has_leader(enum lead lead)
{
	return lead != LEAD_NOBODY && lead != LEAD_UNSURE;
}

static bool is_leader(enum lead lead)
{
	return lead == LEAD_ALONE || lead == LEAD_HERE;
}

/* As in etcd, a leader that follows a time without one counts as a change. */
void pair_member_set_lead(struct pair_member *member, enum lead lead)
{
	enum lead before = (enum lead)atomic_exchange(&member->lead, (int)lead);

	if (has_leader(lead) && (!has_leader(before) || is_leader(before) != is_leader(lead)))
		atomic_fetch_add(&member->leader_changes, 1);
	if (has_leader(lead) != has_leader(before))
		in_sync_set(member->in_sync_fd, has_leader(lead));
}

struct leader_metrics pair_member_leader(const struct pair_member *member)
{
	enum lead lead = (enum lead)atomic_load(&member->lead);

	return (struct leader_metrics){has_leader(lead), is_leader(lead),
				       atomic_load(&member->leader_changes)};
}

/* --- this member ------------------------------------------------------------------------------ */

const char *const *pair_member_urls(const struct pair_member *member)
{
	return member->urls;
}

uint64_t pair_member_version(struct pair_member *member)
{
	return pair_settings_version(&member->settings);
}

/* protobuf-c takes non-const pointers to data that it does not change. */
void pair_member_describe(struct pair_member *member, const struct lead_member *own,
			  struct member_message *ret_message)
{
	Kedge__Forward__Member *out = &ret_message->member;

	kedge__forward__member__init(out);
	out->id = own->id;
	out->name = (char *)(uintptr_t)own->name;
	out->client_urls = (char **)(uintptr_t)own->client_urls;
	out->n_client_urls = strings_count(own->client_urls);
	out->peer_urls = (char **)(uintptr_t)own->peer_urls;
	out->n_peer_urls = strings_count(own->peer_urls);
	out->pair_urls = (char **)(uintptr_t)member->urls;
	out->n_pair_urls = strings_count(member->urls);
	out->term_generation = atomic_load(&member->term.generation);
	out->settings = ret_message->pointers;
	out->n_settings = pair_settings_own(&member->settings, ret_message->values);
	for (size_t i = 0; i < out->n_settings; i++) {
		Kedge__Forward__Setting *setting = &ret_message->settings[i];

		kedge__forward__setting__init(setting);
		setting->name = (char *)(uintptr_t)ret_message->values[i].name;
		setting->value = ret_message->values[i].value;
		out->settings[i] = setting;
	}
}

/* --- the other member ------------------------------------------------------------------------- */

const struct lead_member *pair_member_other(const struct pair_member *member)
{
	return member->has_other ? &member->other : NULL;
}

/* Converts a counted list of protobuf-c to the NULL-terminated list that rpc expects. */
static const char *const *copy_list(struct arena *arena, char *const *urls, size_t count)
{
	const char **list = arena_calloc(arena, count + 1, sizeof(*list));

	for (size_t i = 0; list && i < count; i++) {
		list[i] = arena_text(arena, bytes_of_string(urls[i]));
		if (!list[i])
			return NULL;
	}
	return list;
}

static void receive_settings(struct pair_member *member, const Kedge__Forward__Member *other)
{
	struct pair_setting settings[PAIR_SETTINGS_MAX] = {0};
	size_t count = 0;

	for (; count < other->n_settings && count < PAIR_SETTINGS_MAX; count++) {
		settings[count].name = other->settings[count]->name;
		snprintf(settings[count].value, SETTING_VALUE_BYTES, "%s",
			 other->settings[count]->value);
	}
	pair_settings_receive(&member->settings, settings, count);
}

void pair_member_receive(struct pair_member *member, const Kedge__Forward__Member *other)
{
	struct arena *arena = &member->other_memory;
	struct lead_member *known = &member->other;

	arena_reset(arena);
	known->id = other->id;
	known->name = arena_text(arena, bytes_of_string(other->name));
	known->client_urls = copy_list(arena, other->client_urls, other->n_client_urls);
	known->peer_urls = copy_list(arena, other->peer_urls, other->n_peer_urls);
	known->pair_urls = copy_list(arena, other->pair_urls, other->n_pair_urls);
	member->has_other = known->name && known->client_urls && known->peer_urls;
	pair_term_set_generation(&member->term, other->term_generation);
	receive_settings(member, other);
}
