/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/inspect/rules_verbs.h"

#include "shim/base/log.h"
#include "shim/base/slice.h"
#include "sync/core/rules/gates.h"
#include "sync/core/rules/kind.h"
#include "sync/core/rules/warnings.h"

#include <inttypes.h>

/* --- keys as people write them ---------------------------------------------------------------- */

/* Resources that are stored under another name than people know.  What is written as it is stored
 * stays. */
static struct bytes stored_name(const char *text, const char **ret_rest)
{
	const char *slash = strchr(text, '/');

	*ret_rest = text;
	if (!slash || !strncmp(text, "services/specs/", 15) ||
	    !strncmp(text, "services/endpoints/", 19))
		return bytes_of(NULL, 0);
	*ret_rest = slash;
	return kind_stored(bytes_of(text, (size_t)(slash - text)));
}

bool rules_key_of_text(const struct rules *rules, const char *text, struct arena *arena,
		       struct bytes *ret_key)
{
	struct bytes registry = rules_registry(rules);
	const char *rest;
	struct bytes stored = stored_name(text, &rest);
	const struct bytes parts[] = {registry, stored, bytes_of_string(rest)};

	if (text[0] == '/') {
		*ret_key = bytes_of_string(text);
		return true;
	}
	return slice_join(arena, parts, 3, ret_key);
}

/* --- the table -------------------------------------------------------------------------------- */

static void out_winners(struct out *out, const struct rule *rule)
{
	out_begin_list(out, "winners");
	for (size_t i = 0; i < rule->column_count; i++) {
		struct buffer buffer = BUFFER_INIT(4 * RULES_TEXT_BYTES_MAX);

		if (rules_put_column(&rule->columns[i], &buffer) &&
		    buffer_append_format(&buffer, "=%s",
					 rules_winner_words[rule->columns[i].winner]))
			out_bytes(out, NULL, buffer_bytes(&buffer));
		else
			out->err = fault(ERR_NOMEM, "the winners of a row");
		buffer_fini(&buffer);
	}
	out_end(out);
}

static void out_row(struct out *out, const struct rule *rule)
{
	out_begin(out, NULL);
	out_bytes(out, "key", rule->pattern.size ? rule->pattern : BYTES_LITERAL("*"));
	out_bytes(out, "flow", bytes_of_string(rules_flow_words[rule->flow]));
	if (rule->flow != FLOW_NEVER) {
		out_bytes(out, "existence",
			  bytes_of_string(rules_existence_words[rule->existence]));
		out_bytes(out, "group", bytes_of_string(rules_group_words[rule->group]));
		out_winners(out, rule);
	}
	if (rule->line)
		out_format(out, "from", "line %u", rule->line);
	else
		out_bytes(out, "from", BYTES_LITERAL("built in"));
	out_end(out);
}

static void out_texts(struct out *out, const char *name, const struct bytes *texts, size_t count)
{
	if (!count)
		return;
	out_begin_list(out, name);
	for (size_t i = 0; i < count; i++)
		out_bytes(out, NULL, texts[i]);
	out_end(out);
}

static void out_keys(struct out *out, const char *name, const struct gates_list *list)
{
	if (!list->count)
		return;
	out_begin_list(out, name);
	for (size_t i = 0; i < list->count; i++) {
		const struct gates_keys *keys = &list->list[i];

		out_begin(out, NULL);
		out_texts(out, "kinds", keys->kinds, keys->kind_count);
		out_texts(out, "namespaces", keys->namespaces, keys->namespace_count);
		out_end(out);
	}
	out_end(out);
}

/* As a file says it: 12h. */
static void out_duration(struct out *out, const char *name, int64_t ms)
{
	int64_t s = ms / 1000;

	if (s && s % 3600 == 0)
		out_format(out, name, "%" PRId64 "h", s / 3600);
	else if (s && s % 60 == 0)
		out_format(out, name, "%" PRId64 "m", s / 60);
	else
		out_format(out, name, "%" PRId64 "s", s);
}

static void out_hold_if(struct out *out, const struct gates_hold_if *hold_if)
{
	out_begin(out, "hold-if");
	if (hold_if->away_ms != GATES_OFF)
		out_duration(out, "away-longer-than", hold_if->away_ms);
	if (hold_if->changes != GATES_OFF)
		out_number(out, "changes-more-than", hold_if->changes);
	if (hold_if->deletes != GATES_OFF)
		out_number(out, "deletes-more-than", hold_if->deletes);
	if (hold_if->restored)
		out_bytes(out, "was-restored", BYTES_LITERAL("true"));
	out_keys(out, "changes-to", &hold_if->changes_to);
	out_end(out);
}

void rules_collect_warning(void *list, const char *text)
{
	json_array_append_new(list, out_json_text(bytes_of_string(text)));
}

void rules_out_doubts(const struct rules *rules, struct out *out)
{
	json_t *warnings = json_array();

	rules_warn(rules, NULL, rules_collect_warning, warnings);
	if (json_array_size(warnings))
		out_json(out, "doubts", json_incref(warnings));
	json_decref(warnings);
}

void rules_out_gates(const struct rules *rules, struct out *out)
{
	const struct gates *gates;

	out_begin_list(out, "gates");
	for (size_t i = 0; (gates = rules_gates_at(rules, i)); i++) {
		out_begin(out, NULL);
		out_bytes(out, "site", gates->site.size ? gates->site : BYTES_LITERAL("*"));
		out_bytes(out, "on-reconnect",
			  bytes_of_string(gates_reconnect_words[gates->on_reconnect]));
		if (gates->on_reconnect == RECONNECT_HOLD_IF)
			out_hold_if(out, &gates->hold_if);
		out_bytes(out, "secrets", bytes_of_string(gates_secrets_words[gates->secrets]));
		out_format(out, "breaker", "%" PRId64 " deletes or %" PRId64 "%%",
			   gates->breaker_deletes, gates->breaker_permille / 10);
		out_number(out, "cluster-scoped-deletes", gates->cluster_deletes);
		out_number(out, "cluster-scoped-percent", gates->cluster_permille / 10);
		out_truth(out, "hold-last-node", gates->holds_last_node);
		out_keys(out, "others-may-write", &gates->may_write);
		out_keys(out, "others-may-not-write", &gates->may_not_write);
		if (gates->hub_manages.size)
			out_bytes(out, "hub-manages", gates->hub_manages);
		out_texts(out, "cannot-read", gates->cannot_read, gates->cannot_read_count);
		out_end(out);
	}
	out_end(out);
}

void rules_out_table(const struct rules *rules, struct out *out)
{
	uint8_t hash[RULES_HASH_BYTES];
	char text[2 * RULES_HASH_BYTES + 1];
	const struct rule *rule;
	enum err e = rules_hash(rules, hash);

	if (e) {
		out->err = e;
		return;
	}
	slice_hex(hash, sizeof(hash), text);
	out_bytes(out, "profile", BYTES_LITERAL("twin"));
	out_bytes(out, "registry", rules_registry(rules));
	out_bytes(out, "hash", bytes_of_string(text));
	rules_out_gates(rules, out);
	out_begin_list(out, "rules");
	for (size_t i = 0; (rule = rules_row(rules, i)); i++)
		out_row(out, rule);
	out_end(out);
}

void rules_out_key(const struct rules *rules, struct bytes key, struct out *out)
{
	struct buffer buffer = BUFFER_INIT(64 * KIB);

	if (rules_explain(rules, key, &buffer))
		out_bytes(out, "text", buffer_bytes(&buffer));
	else
		out->err = fault(ERR_NOMEM, "an explanation");
	buffer_fini(&buffer);
}
