/* SPDX-License-Identifier: Apache-2.0 */
/* file_gates.c - the gates of a rule file: for all, then what a hub says of single sites, which
 * begins with what holds for all. */
#include "sync/core/rules/file.h"
#include "sync/core/rules/gates.h"
#include "sync/core/rules/hub_limit.h"
#include "sync/core/rules/kind.h"

#include <stdlib.h>

/* --- lists ------------------------------------------------------------------------------------ */

/* Names that have no capitals, whatever people type. */
static bool read_names(struct reader *reader, yaml_node_t *node, const struct bytes **ret_texts,
		       size_t *ret_count)
{
	const char *name = reader->setting->name;
	size_t count = file_count(node);
	struct bytes *texts;

	if (node->type != YAML_SEQUENCE_NODE)
		return file_fail(reader, node, "%s must be a list, for example [one, another]",
				 name);
	if (!count)
		return file_fail(reader, node, "%s is empty; add an entry, or remove the line",
				 name);
	texts = arena_calloc(&reader->rules->arena, count, sizeof(*texts));
	if (!texts)
		return file_fail_build(reader, node, NULL);
	for (size_t i = 0; i < count; i++)
		if (!file_keep_name(reader, file_item(reader, node, i), name, &texts[i]))
			return false;
	*ret_texts = texts;
	*ret_count = count;
	return true;
}

/* --- which keys ------------------------------------------------------------------------------- */

static bool keys_kinds(struct reader *reader, yaml_node_t *node, void *target)
{
	struct gates_keys *keys = target;
	const struct bytes *texts = NULL;
	struct bytes *kinds;

	if (!read_names(reader, node, &texts, &keys->kind_count))
		return false;
	kinds = arena_calloc(&reader->rules->arena, keys->kind_count, sizeof(*kinds));
	if (!kinds)
		return file_fail_build(reader, node, NULL);
	for (size_t i = 0; i < keys->kind_count; i++) {
		file_doubt_kind(reader, node, texts[i]);
		kinds[i] = kind_plural(texts[i]);
	}
	keys->kinds = kinds;
	return true;
}

static bool keys_namespaces(struct reader *reader, yaml_node_t *node, void *target)
{
	struct gates_keys *keys = target;

	if (!read_names(reader, node, &keys->namespaces, &keys->namespace_count))
		return false;
	for (size_t i = 0; i < keys->namespace_count; i++)
		file_doubt_namespace(reader, node, keys->namespaces[i]);
	return true;
}

static const struct setting keys_list[] = {{"kinds", keys_kinds, 0, NULL, 0},
					   {"namespaces", keys_namespaces, 0, NULL, 0}};

static bool set_keys(struct reader *reader, yaml_node_t *node, void *into)
{
	size_t count = file_count(node);
	struct gates_keys *list;

	if (node->type != YAML_SEQUENCE_NODE)
		return file_fail(
			reader, node,
			"%s must be a list whose entries begin with `- kinds:` or `- namespaces:`",
			reader->setting->name);
	list = arena_calloc(&reader->rules->arena, count + 1, sizeof(*list));
	if (!list)
		return file_fail_build(reader, node, NULL);
	for (size_t i = 0; i < count; i++) {
		yaml_node_t *entry = file_item(reader, node, i);

		if (!file_settings(reader, entry, SETTINGS("an entry", keys_list), &list[i]))
			return false;
		if (!list[i].kind_count && !list[i].namespace_count)
			return file_fail(reader, entry,
					 "an entry must have kinds, namespaces or both");
		file_doubt_scope(reader, entry, &list[i]);
	}
	*(struct gates_list *)into = (struct gates_list){list, count};
	return true;
}

/* --- hold-if ---------------------------------------------------------------------------------- */

#define HOLD_IF(member) offsetof(struct gates_hold_if, member)

static const struct setting if_list[] = {
	{"away-longer-than", set_duration, HOLD_IF(away_ms), NULL, 0},
	{"changes-more-than", set_number, HOLD_IF(changes), NULL, 0},
	{"deletes-more-than", set_number, HOLD_IF(deletes), NULL, 0},
	{"was-restored", set_truth, HOLD_IF(restored), NULL, 0},
	{"changes-to", set_keys, HOLD_IF(changes_to), NULL, 0},
};

static bool gates_hold_if(struct reader *reader, yaml_node_t *node, void *target)
{
	struct gates *gates = target;

	gates->hold_if = gates_default.hold_if;
	return file_settings(reader, node, SETTINGS("hold-if", if_list), &gates->hold_if);
}

/* --- the breaker ------------------------------------------------------------------------------ */

static bool set_permille(struct reader *reader, yaml_node_t *node, void *into)
{
	int64_t percent;

	if (!set_number(reader, node, &percent))
		return false;
	*(int64_t *)into = percent * 10;
	return true;
}

#define GATES(member) offsetof(struct gates, member)

static const struct setting breaker_list[] = {
	{"deletes", set_number, GATES(breaker_deletes), NULL, 0},
	{"percent", set_permille, GATES(breaker_permille), NULL, 100},
	{"cluster-scoped-deletes", set_number, GATES(cluster_deletes), NULL, 0},
	{"cluster-scoped-percent", set_permille, GATES(cluster_permille), NULL, 100},
	{"hold-last-node", set_truth, GATES(holds_last_node), NULL, 0},
};

static bool gates_breaker(struct reader *reader, yaml_node_t *node, void *target)
{
	struct gates *gates = target;

	gates->states_deletes =
		file_value(reader, node, "deletes") || file_value(reader, node, "percent");
	gates->states_cluster_deletes = file_value(reader, node, "cluster-scoped-deletes") ||
					file_value(reader, node, "cluster-scoped-percent");
	gates->states_last_node = file_value(reader, node, "hold-last-node");
	return file_settings(reader, node, SETTINGS("the breaker", breaker_list), target);
}

/* --- gates ------------------------------------------------------------------------------------ */

static bool gates_secrets(struct reader *reader, yaml_node_t *node, void *target)
{
	struct gates *gates = target;

	if (!set_word(reader, node, &gates->secrets))
		return false;
	return gates->secrets != SECRETS_NEVER || gates == reader->rules->gates ||
	       file_fail(reader, node,
			 "`secrets: never` cannot be set for one site; set it above `sites:`, or "
			 "use `secrets: hold` here");
}

/* The setting's two words mean off and on. */
static bool set_site_setting(struct reader *reader, yaml_node_t *node, const struct gates *gates,
			     enum site_setting *ret_setting)
{
	const struct words words = {reader->setting->name, reader->setting->words, 2};
	int is_on;

	if (gates != reader->rules->gates)
		return file_fail(reader, node,
				 "%s cannot be set under `sites:`; set it under `gates:` in the "
				 "site's own rule file",
				 words.name);
	if (!file_word(reader, node, &words, &is_on))
		return false;
	*ret_setting = is_on ? SITE_SETTING_ON : SITE_SETTING_OFF;
	return true;
}

static const char *const credentials_words[] = {"sync", "keep"};
static const char *const bootstrap_words[] = {"keep", "backup"};

static bool gates_credentials(struct reader *reader, yaml_node_t *node, void *target)
{
	return set_site_setting(reader, node, target, &reader->rules->keeps_credentials);
}

static bool gates_bootstrap(struct reader *reader, yaml_node_t *node, void *target)
{
	return set_site_setting(reader, node, target, &reader->rules->backs_up_bootstrap);
}

static bool gates_may_write(struct reader *reader, yaml_node_t *node, void *target)
{
	struct gates *gates = target;

	gates->limits_writes = true;
	return set_keys(reader, node, &gates->may_write);
}

static bool gates_hub_manages(struct reader *reader, yaml_node_t *node, void *target)
{
	struct buffer list = BUFFER_INIT(RULES_FILE_BYTES_MAX);
	const struct bytes *names = NULL;
	struct gates *gates = target;
	const char *problem;
	size_t count = 0;
	bool fits = true;

	if (gates != reader->rules->gates)
		return file_fail(reader, node, "hub-manages belongs in the site's own rule file");
	if (!read_names(reader, node, &names, &count))
		return false;
	for (size_t i = 0; fits && i < count; i++)
		fits = buffer_append_format(&list, "%s%.*s", i ? "," : "", TEXT_OF(names[i]));
	fits = fits && arena_copy(&reader->rules->arena, buffer_bytes(&list), &gates->hub_manages);
	buffer_fini(&list);
	if (!fits)
		return file_fail_build(reader, node, NULL);
	problem = hub_limit_check_list(gates->hub_manages);
	return !problem || file_fail(reader, node, "hub-manages %s", problem);
}

static bool gates_cannot_read(struct reader *reader, yaml_node_t *node, void *target)
{
	struct gates *gates = target;

	if (!read_names(reader, node, &gates->cannot_read, &gates->cannot_read_count))
		return false;
	for (size_t i = 0; i < gates->cannot_read_count; i++)
		file_doubt_version(reader, node, gates->cannot_read[i]);
	return true;
}

static bool site_name(struct reader *reader, yaml_node_t *node, void *target)
{
	const struct rules *rules = reader->rules;
	struct gates *gates = target;

	if (!file_keep_name(reader, node, "site", &gates->site))
		return false;
	for (size_t i = 1; i < rules->gate_count; i++)
		if (bytes_equal(rules->gates[i].site, gates->site))
			return file_fail(reader, node,
					 "this site is listed twice; merge the entries");
	return true;
}

/* The first is of a site alone, the last of what holds for all: that is read before the sites. */
static const struct setting gates_settings[] = {
	{"site", site_name, 0, NULL, 0},
	{"on-reconnect", set_word, GATES(on_reconnect), gates_reconnect_words, RECONNECT_HOLD + 1},
	{"hold-if", gates_hold_if, 0, NULL, 0},
	{"secrets", gates_secrets, 0, gates_secrets_words, SECRETS_NEVER + 1},
	{"credentials", gates_credentials, 0, credentials_words, 2},
	{"k3s-bootstrap", gates_bootstrap, 0, bootstrap_words, 2},
	{"others-may-write", gates_may_write, 0, NULL, 0},
	{"breaker", gates_breaker, 0, NULL, 0},
	{"others-may-not-write", set_keys, GATES(may_not_write), NULL, 0},
	{"hub-manages", gates_hub_manages, 0, NULL, 0},
	{"cannot-read", gates_cannot_read, 0, NULL, 0},
	{"sites", set_already, 0, NULL, 0},
};

#define GATES_SETTINGS (sizeof(gates_settings) / sizeof(*gates_settings))

static bool is_sound(struct reader *reader, yaml_node_t *node, const struct gates *gates)
{
	const struct gates_hold_if *hold = &gates->hold_if;
	bool says = hold->away_ms != GATES_OFF || hold->changes != GATES_OFF ||
		    hold->deletes != GATES_OFF || hold->restored || hold->changes_to.count;

	if (gates->on_reconnect == RECONNECT_HOLD_IF && !says)
		return file_fail(
			reader, node,
			"on-reconnect is hold-if, but no condition is set; add `hold-if:` with a "
			"condition such as `changes-more-than: 100`, or use `on-reconnect: hold`");
	if (gates->on_reconnect != RECONNECT_HOLD_IF && says && file_value(reader, node, "hold-if"))
		return file_fail(reader, file_value(reader, node, "hold-if"),
				 "hold-if has no effect while on-reconnect is %s; set "
				 "`on-reconnect: hold-if`",
				 gates_reconnect_words[gates->on_reconnect]);
	return true;
}

static bool read_site(struct reader *reader, yaml_node_t *node)
{
	struct settings settings = {"a site entry", gates_settings, GATES_SETTINGS - 1};
	struct rules *rules = reader->rules;
	struct gates *gates = &rules->gates[rules->gate_count];

	*gates = rules->gates[0];
	if (!file_settings(reader, node, &settings, gates))
		return false;
	if (!gates->site.size)
		return file_fail(reader, node,
				 "the entry needs a site name, for example `site: berlin`");
	rules->gate_count++;
	return is_sound(reader, node, gates);
}

static bool read_sites(struct reader *reader, yaml_node_t *node)
{
	if (node->type != YAML_SEQUENCE_NODE)
		return file_fail(reader, node,
				 "sites must be a list whose entries begin with `- site:`");
	for (size_t i = 0; i < file_count(node); i++)
		if (!read_site(reader, file_item(reader, node, i)))
			return false;
	return true;
}

bool file_gates(struct reader *reader, yaml_node_t *node, void *target)
{
	struct settings settings = {"gates", gates_settings + 1, GATES_SETTINGS - 1};
	struct rules *rules = reader->rules;
	yaml_node_t *sites = file_value(reader, node, "sites");

	(void)target;
	rules->gates = arena_calloc(&rules->arena, file_count(sites) + 1, sizeof(*rules->gates));
	if (!rules->gates)
		return file_fail_build(reader, node, NULL);
	rules->gates[0] = gates_default;
	rules->gate_count = 1;
	return file_settings(reader, node, &settings, &rules->gates[0]) &&
	       is_sound(reader, node, &rules->gates[0]) && (!sites || read_sites(reader, sites));
}

/* secrets: never.  Each row that speaks of them stays, for what else it says. */
bool file_gates_close(struct reader *reader, yaml_node_t *node)
{
	struct rules *rules = reader->rules;
	struct row_draft draft = {.rule = {.line = 0}};
	const char *problem = NULL;
	const struct rule *base;
	bool same;

	if (!rules->gate_count || rules->gates[0].secrets != SECRETS_NEVER)
		return true;
	if (!draft_pattern(&draft, &rules->arena, BYTES_LITERAL("secrets"), &problem))
		return file_fail_build(reader, node, problem);
	base = rules_base(rules, &draft, &same);
	memcpy(draft.columns, base->columns, base->column_count * sizeof(*draft.columns));
	draft.rule.column_count = base->column_count;
	draft.rule.why = BYTES_LITERAL("The rule file sets `secrets: never` under `gates:`.");
	if (!draft_finish(&draft, rules, &problem))
		return file_fail_build(reader, node, problem);
	for (size_t i = 0; i < rules->row_count; i++)
		if (bytes_equal(rules->rows[i].components[0], BYTES_LITERAL("secrets")))
			rules->rows[i].flow = FLOW_NEVER;
	return true;
}
