/* SPDX-License-Identifier: Apache-2.0 */
/* reply.c - what all commands share: names of keys and sites, errors, and sending the reply. */
#include "shim/base/slice.h"
#include "sync/core/engine/gate/reads.h"
#include "sync/core/ledger/divergence_write.h"
#include "sync/core/ledger/lost_edits.h"
#include "sync/core/rules/kind.h"
#include "sync/inspect/internal.h"
#include "sync/inspect/rules_verbs.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define SITE_NAME_BYTES 64

/* --- sending the reply ------------------------------------------------------------------------ */

static enum err print(struct reply *reply, struct buffer *buffer)
{
	json_t *text = json_object_get(reply->out.open[0], "text");

	if (json_is_string(text))
		json_string_set(text, ADVICE(json_string_value(text), reply_twin(reply)));
	buffer->size = 0;
	if (reply->inspect->warning && !reply_failed(reply)) {
		out_truth(&reply->out, "complete", false);
		out_bytes(&reply->out, "warning", bytes_of_string(reply->inspect->warning));
	}
	if (reply->question.form == OUT_TEXT && !reply_failed(reply))
		inspect_to_text(&reply->out, false);
	return out_print(reply_failed(reply) ? &reply->problem : &reply->out, reply->question.form,
			 buffer);
}

void reply_give(struct reply *reply)
{
	struct buffer buffer = BUFFER_INIT(4 * OUT_BYTES_MAX);
	enum err e = print(reply, &buffer);

	if (e == ERR_REQUEST_TOO_LARGE) {
		reply_fail(reply, "Use a lower --limit, or omit --full",
			   "the answer is longer than %d bytes", OUT_BYTES_MAX);
		e = print(reply, &buffer);
	}
	inspect_end(reply->inspect); /* first, because the callback may free `inspect` */
	if (e)
		reply->fn(reply->context, ANSWER_FAILED,
			  BYTES_LITERAL("kedge: out of memory. See the server's log\n"));
	else
		reply->fn(reply->context, reply->status, buffer_bytes(&buffer));
	buffer_fini(&buffer);
	scope_free(reply->scope);
	out_fini(&reply->out);
	out_fini(&reply->problem);
	arena_fini(&reply->arena);
	free(reply);
}

/* The text form is one line; JSON has the remedy in "mend". */
static void put_problem(struct reply *reply, const char *cause, const char *remedy)
{
	const char *operation = reply->operation ? reply->operation : "run the command";
	struct out *out = &reply->problem;

	if (reply->question.form == OUT_TEXT) {
		out_format(out, "text", "kedge: cannot %s%s: %s%s%s", operation,
			   reply_word(reply, PLAIN_TEXT, bytes_of_string(reply->subject)),
			   reply_word(reply, PLAIN_TEXT, bytes_of_string(cause)),
			   remedy ? ". " : "", remedy ? remedy : "");
		return;
	}
	out_format(out, "error", "cannot %s%s: %s", operation, reply->subject, cause);
	if (remedy)
		out_bytes(out, "mend", bytes_of_string(remedy));
}

void reply_fail(struct reply *reply, const char *remedy, const char *format, ...)
{
	char *text = NULL;
	va_list args;
	int size;

	if (reply_failed(reply)) /* the first error is the most specific */
		return;
	va_start(args, format);
	size = vasprintf(&text, format, args);
	va_end(args);
	reply->status = ANSWER_FAILED;
	put_problem(reply, size < 0 ? "out of memory" : text, ADVICE(remedy, reply_twin(reply)));
	if (size >= 0)
		free(text);
}

static void fail_unreadable(struct reply *reply)
{
	const char *why = reply->unreadable, *remedy = NULL;

	if (!why[0])
		remedy = "`kedge pending list` shows why. Fix that cause, or reject the change";
	else if (reads_is_doubt(bytes_of_string(why)))
		remedy = "If the site's EncryptionConfiguration still lists that provider and key, "
			 "add --force";
	reply_fail(reply, remedy,
		   "the local apiserver could not read the object, and would then fail to list its "
		   "kind%s%s",
		   why[0] ? ". Cause: " : "", why);
}

bool reply_error(struct reply *reply, enum err e)
{
	switch ((int)e) {
	case ERR_OK:
		return false;
	case ERR_AGAIN:
		reply_fail(reply, "Review the key, then run the command again",
			   "the key changed while the command was running, so nothing was written");
		break;
	case ERR_BUSY:
		reply_fail(reply, "Try again in a moment; `kedge status` shows the state of sync",
			   "sync is still starting, or is resynchronizing after a restore");
		break;
	case ERR_NOT_LEADER:
		reply_fail(reply, "Run the command on the leader, which `kedge pair status` names",
			   "this member is not the leader of its pair");
		break;
	case ERR_STOPPED:
		reply_fail(
			reply,
			"The change may have been applied. Check when `kedge status` shows the site"
			" again",
			"sync has stopped, or the site has moved to another hub");
		break;
	case ERR_MALFORMED:
		fail_unreadable(reply);
		break;
	default:
		reply_fail(reply, err_is_fault(e) ? "See the server's log" : NULL, "%s",
			   err_text(e));
	}
	return true;
}

bool reply_failed(const struct reply *reply)
{
	return reply->status == ANSWER_FAILED;
}

/* --- keys ------------------------------------------------------------------------------------- */

/* Converts a full key from a site with another --etcd-prefix into the form that sync uses. */
static bool as_inside(struct space_reader *reader, struct arena *arena, struct bytes *key)
{
	const struct space *space = reader->space;

	if (!space->inside.size || !space_holds(space, *key))
		return true;
	return arena_copy(arena, space_inside(space, *key, reader->name), key);
}

struct bytes reply_key(struct reply *reply, const char *text)
{
	struct bytes key = {0};

	if (!rules_key_of_text(reply->scope->view.rules, text, &reply->arena, &key) ||
	    !as_inside(&reply->inspect->reader, &reply->arena, &key))
		reply_error(reply, fault(ERR_NOMEM, "a key"));
	return key;
}

struct bytes reply_key_text(const struct reply *reply, struct bytes key)
{
	struct bytes registry = rules_registry(reply->scope->view.rules);

	if (key.size <= registry.size || memcmp(key.data, registry.data, registry.size) != 0)
		return key;
	/* As an argument, the short form would be read as a flag or as a full key. */
	if (key.data[registry.size] == '-' || key.data[registry.size] == '/')
		return key;
	return bytes_of(key.data + registry.size, key.size - registry.size);
}

const char *reply_word(struct reply *reply, enum plain_form form, struct bytes text)
{
	struct buffer word = BUFFER_INIT(PLAIN_GROWTH * (text.size + 1));
	struct bytes copy;
	bool ok = plain_append(&word, form, text) && buffer_append(&word, bytes_of("", 1)) &&
		  arena_copy(&reply->arena, buffer_bytes(&word), &copy);

	buffer_fini(&word);
	return ok ? (const char *)copy.data : "?";
}

bool reply_wants(const struct reply *reply, struct bytes key)
{
	const char *namespace = reply->question.namespace, *kind = reply->question.kind;
	struct rules_subject subject;

	rules_subject_of(&reply->scope->view, key, &subject);
	return (!namespace || bytes_equal(bytes_of_string(namespace), subject.key.namespace)) &&
	       (!kind || kind_is(kind_plural(bytes_of_string(kind)), subject.key.resource));
}

bool reply_report(struct reply *reply, struct bytes key, struct arena *arena,
		  struct key_report *ret_report)
{
	struct inspect *inspect = reply->inspect;

	return !reply_error(reply, engine_report_key(inspect->config.engine, &inspect->reader,
						     reply->scope, key, arena, ret_report));
}

bool reply_choices(struct reply *reply, const struct key_report *report,
		   struct choices *ret_choices)
{
	return !reply_error(reply, state_choices(&report->state, &report->policy.policy,
						 &reply->arena, ret_choices));
}

bool reply_look(struct reply *reply, struct key_report *ret_report)
{
	struct bytes key = reply_key(reply, reply->question.subject);

	if (reply_failed(reply) || !reply_report(reply, key, &reply->arena, ret_report))
		return false;
	if (!ret_report->in_scope)
		reply_fail(reply,
			   "`kedge rules explain KEY` shows the rule; add --file if the server has "
			   "a rule file",
			   "the key is not replicated between sites");
	return !reply_failed(reply);
}

bool reply_find(struct reply *reply, struct key_report *ret_report)
{
	if (reply_look(reply, ret_report) && !ret_report->found)
		reply_no_key(reply);
	return !reply_failed(reply);
}

void reply_no_key(struct reply *reply)
{
	struct bytes key = bytes_of_string(reply->question.subject ? reply->question.subject : "");

	if (lost_edits_release(key).size && lost_edits_key(key).size == key.size) {
		reply_fail(reply,
			   "Append .vREVISION to name one of its records. `helm upgrade` with all "
			   "intended values ends the conflict of a release",
			   "that is a Helm release, not an object");
		return;
	}
	reply_fail(reply,
		   "Write the key as resource/namespace/name, as `kedge conflicts list` does",
		   "there is no such key");
}

/* --- sites ------------------------------------------------------------------------------------ */

/* A twin's key prefix ends with the site's name.  With `inside`, it is a site's --etcd-prefix. */
const char *reply_twin(struct reply *reply)
{
	struct bytes prefix = reply->inspect->reader.space->keys;
	size_t at = prefix.size;

	while (at && prefix.data[at - 1] != '/')
		at--;
	if (at == prefix.size || reply->inspect->reader.space->inside.size)
		return "";
	return reply_word(reply, PLAIN_WORD, bytes_of(prefix.data + at, prefix.size - at));
}

const char *reply_site_flag(struct reply *reply)
{
	char flag[sizeof(" --site ") + SITE_NAME_BYTES];
	const char *name = reply_twin(reply);

	snprintf(flag, sizeof(flag), " --site %s", name);
	return name[0] ? reply_word(reply, PLAIN_TEXT, bytes_of_string(flag)) : "";
}

const char *reply_site(struct reply *reply, const struct site *site)
{
	const struct inspect_config *config = &reply->inspect->config;
	char *name = arena_alloc(&reply->arena, SITE_NAME_BYTES);

	if (!name)
		return "?";
	if (divergence_write_box_name(site))
		return divergence_write_box_name(site);
	if (config->site_name && config->site_name(config->context, site, name, SITE_NAME_BYTES))
		return name;
	return slice_hex(site->bytes, 4, name);
}

const char *reply_actor(struct reply *reply, const struct actor *actor)
{
	return reply_site(reply, &actor->site);
}

bool reply_is_foreign(const struct reply *reply, const struct actor *actor)
{
	struct actor self = engine_self(reply->inspect->config.engine);

	return memcmp(&actor->site, &self.site, SITE_BYTES) != 0;
}

void reply_add_name(struct reply *reply, json_t *names, const char *name)
{
	const json_t *one;
	size_t i;

	json_array_foreach(names, i, one)
	{
		if (!strcmp(json_string_value(one), name))
			return;
	}
	if (json_array_append_new(names, out_json_text(bytes_of_string(name))))
		reply_error(reply, fault(ERR_NOMEM, "a name"));
}

void reply_out_dot(struct reply *reply, const char *name, const struct dot *dot)
{
	out_format(&reply->out, name, "%s@%" PRId64, reply_actor(reply, &dot->actor),
		   dot->revision);
}

void reply_out_column(struct reply *reply, const char *name, const struct column_id *id)
{
	struct buffer buffer = BUFFER_INIT(STATE_VALUE_BYTES_MAX);

	if (decode_put_name(id, &buffer))
		out_bytes(&reply->out, name, buffer_bytes(&buffer));
	else
		reply_error(reply, fault(ERR_NOMEM, "a column's name"));
	buffer_fini(&buffer);
}

/* --- decisions -------------------------------------------------------------------------------- */

void reply_decided(void *context, enum err e)
{
	struct reply *reply = context;

	reply_error(reply, e);
	reply->waits = false;
	/* If the store refuses at once, this runs while the command's handler is still on the
	 * stack. */
	if (!reply->is_asking)
		reply_give(reply);
}

void reply_decide(struct reply *reply, const struct decision *decision)
{
	const struct inspect_config *config = &reply->inspect->config;
	struct decision asked = *decision;
	enum err e;

	if (reply->question.is_dry_run) {
		out_bytes(&reply->out, "text", BYTES_LITERAL("Dry run: nothing was changed."));
		if (reply->question.form == OUT_JSON)
			out_truth(&reply->out, "dry-run", true);
		return;
	}
	asked.is_forced = reply->question.is_forced;
	asked.ret_why = &reply->unreadable;
	reply->waits = true;
	e = config->decide ? config->decide(config->context, decision, reply_decided, reply)
			   : engine_decide(config->engine, &asked, reply_decided, reply);
	if (reply_error(reply, e))
		reply->waits = false;
}
