/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/stored_forms.h"

#include "shim/base/table.h"
#include "sync/core/codec/value.h"
#include "sync/core/engine/gate/delivered.h"
#include "sync/core/engine/gate/survey.h"
#include "sync/core/engine/internal.h"
#include "sync/core/engine/key_scan.h"

#include <stdio.h>
#include <stdlib.h>

#define WRITER_READS_MAX 8 /* for one assumption, while clients wait; nearly always one decides */
#define WHY_BYTES 1024
#define SECRETS "/registry/secrets/"
#define WHY_UNUSED_KEY READS_KEY_MARK ": no object of this kind at the site is encrypted with "
#define WHY_ALL_ENCRYPTED READS_PLAIN_MARK ": all objects of this kind at the site are encrypted"
#define SHORT(text) (text).size < 256 ? (int)(text).size : 256, (const char *)(text).data

struct stored_form {
	bool is_present;
	bool is_encrypted;
	struct bytes name; /* of the encryption key, or the API version; may be empty */
};

struct form_entry { /* found by the digest of its key */
	struct table_node node;
	int64_t revision;
	struct stored_form form;
};

/* That the apiserver reads a resource with one more form, or with another definition. */
struct assumption {
	struct assumption *next;
	struct bytes prefix;	  /* of the resource */
	struct bytes name;	  /* of the encryption key, or the key of the definition */
	bool is_encrypted;	  /* or else the values are plain, or a definition */
	struct versions versions; /* of a definition */
	struct delivery_candidate *plain_writes;
	bool is_made;	  /* in this run */
	bool was_refuted; /* by objects that the site may have deleted since */
	enum { SCAN_NONE, SCAN_WANTED, SCAN_DONE } scan;
	struct bytes why; /* it is wrong */
};

struct stored_forms {
	struct arena arena; /* grows with the keys of a resource, which are all in memory anyway */
	struct assumption *assumptions;
	struct table scanned;
	struct table replaced; /* what the keys had before they got an assumed value in this run */
};

/* --- forms ------------------------------------------------------------------------------------ */

static enum err no_memory(void)
{
	return fault(ERR_NOMEM, "the encryption keys and versions of a resource");
}

/* The name points into the value.  Without an arena, a plain value is not parsed and has none. */
static enum err read_form(struct bytes value, struct arena *arena, struct stored_form *ret_form)
{
	struct value_kind kind = {0};
	struct bytes rest = value;
	bool is_encrypted = slice_skip(&rest, "k8s:enc:");
	enum err e = is_encrypted || arena ? value_kind(value, arena, &kind) : ERR_OK;

	*ret_form = (struct stored_form){true, is_encrypted,
					 is_encrypted ? kind.key_name : kind.api_version};
	return e;
}

static const struct form_entry *find_entry(const struct table *table, uint64_t digest)
{
	const struct table_node *node = table_bucket(table, digest);

	while (node && node->hash != digest)
		node = node->next;
	return node ? container_of(node, struct form_entry, node) : NULL;
}

static enum err add_entry(struct stored_forms *forms, struct table *table, struct bytes key,
			  struct form_entry from)
{
	struct form_entry *entry = arena_new(&forms->arena, struct form_entry);

	if (!entry || !arena_copy(&forms->arena, from.form.name, &from.form.name))
		return no_memory();
	*entry = from;
	table_add(table, &entry->node, value_digest(key));
	return ERR_OK;
}

/* --- making assumptions ----------------------------------------------------------------------- */

static bool begin_forms(struct job *job)
{
	if (job->forms)
		return true;
	job->forms = calloc(1, sizeof(*job->forms));
	if (!job->forms)
		return false;
	arena_init(&job->forms->arena, SIZE_MAX);
	return table_init(&job->forms->scanned) && table_init(&job->forms->replaced);
}

static bool is_same(const struct assumption *a, const struct assumption *b)
{
	bool is = bytes_equal(a->prefix, b->prefix) && bytes_equal(a->name, b->name) &&
		  a->is_encrypted == b->is_encrypted && a->versions.count == b->versions.count;

	for (size_t i = 0; is && i < a->versions.count; i++)
		is = bytes_equal(a->versions.names[i], b->versions.names[i]);
	return is;
}

static struct assumption *add_assumption(struct stored_forms *forms, const struct assumption *from)
{
	struct assumption *copy = arena_new(&forms->arena, struct assumption);
	struct bytes *names = arena_calloc(&forms->arena, from->versions.count + 1, sizeof(*names));
	bool fits = copy && names && arena_copy(&forms->arena, from->prefix, &copy->prefix) &&
		    arena_copy(&forms->arena, from->name, &copy->name);

	for (size_t i = 0; fits && i < from->versions.count; i++)
		fits = arena_copy(&forms->arena, from->versions.names[i], &names[i]);
	if (!fits)
		return NULL;
	copy->is_encrypted = from->is_encrypted;
	copy->versions = (struct versions){names, from->versions.count};
	copy->next = forms->assumptions;
	forms->assumptions = copy;
	return copy;
}

/* Returns NULL if memory runs out.  Release 0.7.0 keeps a hold whose `with` names no object. */
static struct assumption *assume(struct job *job, const struct assumption *wanted,
				 struct held_record *held)
{
	struct assumption *found;

	if (!begin_forms(job))
		return NULL;
	found = job->forms->assumptions;
	while (found && !is_same(found, wanted))
		found = found->next;
	if (!found)
		found = add_assumption(job->forms, wanted);
	if (found && found->why.size) {
		held->why = found->why;
		held->with = found->prefix;
	} else if (found) {
		found->is_made = true;
	}
	return found;
}

enum err stored_forms_check_encryption(struct job *job, const struct reading *reading,
				       const struct apply_row *row, struct held_record *held)
{
	struct assumption wanted = {0}, *made;
	struct form_entry before = {0};
	struct stored_form after;
	struct held_record former;
	enum err e = read_form(reading->visible->value, NULL, &after);

	if (!e && row->live && !row->is_lost)
		e = read_form(row->kv.value, NULL, &before.form);
	if (e || (before.form.is_present && before.form.is_encrypted == after.is_encrypted &&
		  bytes_equal(before.form.name, after.name)))
		return e;
	wanted.prefix = survey_resource_prefix(reading->stamper->scope, reading->key);
	wanted.name = after.name;
	wanted.is_encrypted = after.is_encrypted;
	if (!wanted.prefix.size || wanted.prefix.size > SPACE_NAME_BYTES)
		return ERR_OK;
	made = assume(job, &wanted, held);
	if (!made)
		return no_memory();
	e = held_record_get(reading->stamper, reading->apply, reading->key, &former);
	made->was_refuted |= slice_skip(&former.why, WHY_UNUSED_KEY) ||
			     slice_skip(&former.why, WHY_ALL_ENCRYPTED);
	if (e)
		return e;
	if (held->why.size || find_entry(&job->forms->replaced, value_digest(reading->key)))
		return ERR_OK;
	e = add_entry(job->forms, &job->forms->replaced, reading->key, before);
	return e || after.is_encrypted
		       ? e
		       : delivered_add_candidate(reading, &job->forms->arena, &made->plain_writes);
}

static bool drops_version(const struct versions *before, const struct versions *after)
{
	bool drops = !before->count;

	for (size_t i = 0; i < before->count; i++)
		drops |= !definition_has(after, before->names[i]);
	return drops;
}

enum err stored_forms_check_definition(struct job *job, const struct reading *reading,
				       const struct apply_row *row, struct held_record *held)
{
	struct assumption wanted = {.name = reading->key};
	struct versions before = {0};
	struct arena arena;
	enum err e;

	arena_init(&arena, KEY_ARENA_BYTES);
	e = definition_objects(reading->stamper->scope->view.rules, reading->key, &arena,
			       &wanted.prefix);
	if (!e && wanted.prefix.size && wanted.prefix.size <= SPACE_NAME_BYTES)
		e = definition_versions(reading->visible->value, &arena, &wanted.versions);
	if (!e && wanted.versions.count && row->live)
		e = definition_versions(row->kv.value, &arena, &before);
	if (!e && wanted.versions.count && drops_version(&before, &wanted.versions) &&
	    !assume(job, &wanted, held))
		e = no_memory();
	arena_fini(&arena);
	return e;
}

/* --- verifying them --------------------------------------------------------------------------- */

struct verification {
	struct job *job;
	struct space_apply *apply;
	struct assumption *assumption;
	int64_t first; /* revision of the op; no scan can read its rows */
	struct arena scratch;
	unsigned reads;
	bool has_objects;
	bool is_found; /* an object that has the assumed form, or whose version is dropped */
	char why[WHY_BYTES];
	enum err e;
};

/* The form is not present if the object needs a scan, or if its value is lost. */
static enum err find_form(struct verification *check, struct bytes key, int64_t revision,
			  struct stored_form *ret_form)
{
	const struct stored_forms *forms = check->job->forms;
	struct assumption *assumption = check->assumption;
	const bool needs_version = assumption->versions.count;
	const uint64_t digest = value_digest(key);
	const struct form_entry *former =
		needs_version ? NULL : find_entry(&forms->replaced, digest);
	const struct form_entry *known = former ? former : find_entry(&forms->scanned, digest);
	struct apply_row row;
	enum err e;

	*ret_form = (struct stored_form){0};
	if (known && (former || known->revision == revision)) {
		*ret_form = known->form;
		return ERR_OK;
	}
	if (assumption->scan == SCAN_NONE && revision < check->first &&
	    check->reads++ == WRITER_READS_MAX) {
		assumption->scan = SCAN_WANTED;
		return ERR_OK;
	}
	arena_reset(&check->scratch);
	e = space_get(check->apply, key, &row);
	return e || row.is_lost
		       ? e
		       : read_form(row.kv.value, needs_version ? &check->scratch : NULL, ret_form);
}

/* An object that waits for a version of the new definition is about to be replaced. */
static enum err check_version(struct verification *check, struct bytes key, struct stored_form form)
{
	const struct assumption *assumption = check->assumption;
	struct held_record held;
	enum err e;

	if (form.is_encrypted || !definition_lacks(&assumption->versions, form.name))
		return ERR_OK;
	e = held_record_get(check->job->engine->stamper, check->apply, key, &held);
	if (e || (held.cause == HELD_UNFIT && bytes_equal(held.with, assumption->name)))
		return e;
	check->is_found = true;
	snprintf(check->why, sizeof(check->why),
		 READS_VERSION_MARK
		 ": the definition lacks %.*s, in which objects such as %.*s are stored. Keep "
		 "that version until they are rewritten in another one, or delete them",
		 SHORT(form.name), SHORT(key));
	return ERR_OK;
}

static bool visit_object(void *context, struct bytes key, int64_t revision)
{
	struct verification *check = context;
	const struct assumption *assumption = check->assumption;
	struct stored_form form;

	check->e = find_form(check, key, revision, &form);
	if (check->e || !form.is_present)
		return !check->e && assumption->scan != SCAN_WANTED;
	check->has_objects = true;
	if (assumption->versions.count)
		check->e = check_version(check, key, form);
	else
		check->is_found = form.is_encrypted == assumption->is_encrypted &&
				  (!form.is_encrypted || bytes_equal(form.name, assumption->name));
	return !check->e && !check->is_found;
}

/* No object has the assumed form.  An empty resource neither raises a doubt nor ends one, but the
 * rest of a full resync may still bring its objects.  Of plain values, only Secrets wait. */
static enum err judge_encryption(struct verification *check)
{
	const struct assumption *assumption = check->assumption;
	struct engine *engine = check->job->engine;
	const bool may_follow = engine->reveal &&
				(assumption->is_encrypted || slice_is(assumption->prefix, SECRETS));
	bool is_delivered;
	enum err e;

	if (!check->has_objects && !may_follow && !assumption->was_refuted)
		return ERR_OK;
	e = delivered_is_any(engine->stamper, check->apply, assumption->plain_writes,
			     &is_delivered);
	if (assumption->is_encrypted)
		snprintf(check->why, sizeof(check->why), "%s%.*s",
			 check->has_objects || assumption->was_refuted ? WHY_UNUSED_KEY
								       : READS_KEY_MARK
				 ": a full resync has not yet brought an object with ",
			 SHORT(assumption->name));
	else if (!is_delivered)
		snprintf(check->why, sizeof(check->why), "%s",
			 engine->reveal ? DELIVERED_UNKNOWN_MARK
					: WHY_ALL_ENCRYPTED
				 ", so its apiserver may lack the provider identity");
	return e;
}

static enum err verify(struct verification *check)
{
	struct assumption *assumption = check->assumption;
	struct held_record held = {0};
	enum err e = ERR_OK;

	/* The approval of a definition that replaces another also deletes the old objects. */
	if (assumption->versions.count)
		e = held_record_get(check->job->engine->stamper, check->apply, assumption->name,
				    &held);
	if (e || held.cause == HELD_GUARDED)
		return e;
	e = space_visit_keys(check->apply, assumption->prefix, visit_object, check);
	if (e || check->e || assumption->scan == SCAN_WANTED)
		return e ? e : check->e;
	if (!assumption->versions.count && !check->is_found)
		e = judge_encryption(check);
	if (!e &&
	    !arena_copy(&check->job->forms->arena, bytes_of_string(check->why), &assumption->why))
		e = no_memory();
	return e;
}

enum err stored_forms_verify(struct job *job, struct space_apply *apply, int64_t first, enum err e)
{
	struct stored_forms *forms = job->forms;
	bool runs_again = false;

	for (struct assumption *one = forms ? forms->assumptions : NULL; !e && one;
	     one = one->next) {
		struct verification check = {job, apply, one, first, .reads = 0};

		if (!one->is_made)
			continue;
		arena_init(&check.scratch, KEY_ARENA_BYTES);
		e = verify(&check);
		arena_fini(&check.scratch);
		runs_again |= one->why.size || one->scan == SCAN_WANTED;
	}
	return !e && runs_again ? ERR_OVERTAKEN : e;
}

/* --- between the runs ------------------------------------------------------------------------- */

static enum err note_object(struct key_scan *scan, const struct keys_row *row)
{
	struct stored_forms *forms = scan->context;
	struct form_entry entry = {.revision = row->visible_revision};
	enum err e = row->is_lost ? ERR_OK : read_form(row->value, &scan->scratch, &entry.form);

	return e || !row->live ? e : add_entry(forms, &forms->scanned, row->key, entry);
}

static enum err add_scan(struct job *job, struct bytes prefix)
{
	uint8_t end[SPACE_NAME_BYTES];
	const struct keys_op op = {.key = prefix,
				   .end = bytes_of(end, prefix.size),
				   .values = true,
				   .allows_lost = true,
				   .meta_after = INT64_MAX};
	struct key_scan scan = {.visit = note_object, .context = job->forms};
	int64_t revision;
	enum err e;

	for (struct assumption *one = job->forms->assumptions; one; one = one->next)
		if (bytes_equal(one->prefix, prefix))
			one->scan = SCAN_DONE;
	memcpy(end, prefix.data, prefix.size);
	end[prefix.size - 1]++;
	e = space_keys_open(&job->engine->reader, &op, &scan.keys, &revision);
	return e ? e : key_scan_add(job, prefix, scan);
}

enum err stored_forms_prepare_rerun(struct job *job)
{
	struct stored_forms *forms = job->forms;
	enum err e;

	if (!forms)
		return ERR_OK;
	table_fini(&forms->replaced);
	e = table_init(&forms->replaced) ? ERR_OK : no_memory();
	for (struct assumption *one = forms->assumptions; !e && one; one = one->next) {
		one->is_made = false;
		one->plain_writes = NULL;
		if (one->scan == SCAN_WANTED)
			e = add_scan(job, one->prefix);
	}
	return e;
}

void stored_forms_free(struct job *job)
{
	if (!job->forms)
		return;
	table_fini(&job->forms->scanned);
	table_fini(&job->forms->replaced);
	arena_fini(&job->forms->arena);
	free(job->forms);
	job->forms = NULL;
}
