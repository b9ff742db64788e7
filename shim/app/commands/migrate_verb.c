/* SPDX-License-Identifier: Apache-2.0 */
/* migrate_verb.c - `kedge import` and `kedge export`. */
#include "shim/app/cli/verb.h"

#include "deploy/machine/system/k3s.h"
#include "shim/app/cli/location.h"
#include "shim/app/migrate/export_backup.h"
#include "shim/app/migrate/export_preview.h"
#include "shim/app/migrate/import.h"
#include "shim/app/migrate/kine_export.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/plural.h"
#include "shim/snapshot/input_file.h"
#include "sync/hub/etcd/move.h"

#include <stdio.h>

#define ENDPOINTS_BYTES (16 * 1024) /* more than the longest list that the client accepts */

struct migration {
	const struct invocation *call;
	const char *file;
	const char *data_dir;
	const char *prefix;
	int64_t bump_revision;
	struct etcd_access access;
	char endpoints[ENDPOINTS_BYTES];
	char problem[STORE_PROBLEM_BYTES];
	char k3s_note[PATH_MAX + 256];
};

/* As in etcdctl, a repeated --endpoints adds to the list. */
static void migration_init(struct migration *migration, const struct invocation *call,
			   const char *data_dir)
{
	const char *lists[ETCD_ENDPOINTS_MAX], *prefix = invocation_text(call, "--prefix");
	size_t count = invocation_list(call, "--endpoints", lists, ETCD_ENDPOINTS_MAX), used = 0;

	*migration = (struct migration){
		.call = call,
		.file = call->argument,
		.data_dir = data_dir,
		.prefix = prefix ? prefix : "",
		.bump_revision = invocation_number(call, "--bump-revision"),
		.access = {.endpoints = count ? migration->endpoints : NULL,
			   .ca_file = invocation_text(call, "--cacert"),
			   .certificate_file = invocation_text(call, "--cert"),
			   .key_file = invocation_text(call, "--key"),
			   .user = invocation_text(call, "--user"),
			   .password = invocation_text(call, "--password")},
	};
	for (size_t i = 0; i < count && used < ENDPOINTS_BYTES; i++)
		used += (size_t)snprintf(migration->endpoints + used, ENDPOINTS_BYTES - used,
					 "%s%s", i ? "," : "", lists[i]);
}

/* Returns the rule that the flags break, or NULL. */
static const char *check_flags(const struct migration *migration)
{
	if (!migration->file == !migration->access.endpoints)
		return "specify either FILE or --endpoints.";
	if (invocation_has(migration->call, "--sites") &&
	    (migration->file || migration->prefix[0] || migration->bump_revision))
		return "--sites cannot be combined with FILE, --prefix or --bump-revision.";
	return NULL;
}

static void print_note(const char *text)
{
	putchar('\n');
	plain_line(stdout, "NOTE: %s", text);
	putchar('\n');
}

/* --- the sites of a hub ----------------------------------------------------------------------- */

static int move_sites(struct migration *migration, bool is_import)
{
	const struct invocation *call = migration->call;
	const struct move_order order = {.data_dir = migration->data_dir,
					 .access = &migration->access,
					 .ca_file = invocation_text(call, "--sync-ca"),
					 .overwrite = invocation_has(call, "--overwrite"),
					 .is_dry_run = invocation_has(call, "--dry-run")};
	struct move_counts moved;
	enum err e = (is_import ? move_in : move_out)(&order, &moved, migration->problem);
	struct out out;

	if (e)
		return verb_cannot(migration->problem[0] ? migration->problem : err_text(e),
				   "%s the sites", call->command);
	if (call->format != OUTPUT_TEXT) {
		out_init(&out);
		out_format(&out, "data-dir", "%s", migration->data_dir);
		out_number(&out, "sites", (int64_t)moved.sites);
		out_number(&out, "keys", moved.keys);
		if (order.is_dry_run) {
			out_truth(&out, "dry-run", true);
			out_number(&out, "existing-keys", moved.existing_keys);
		}
		return verb_print(call, &out);
	}
	if (order.is_dry_run) {
		plain_line(stdout,
			   "Dry run: the export would move %s with %s. The etcd already has %s of "
			   "these sites. Nothing was changed.",
			   COUNTED(moved.sites, "site"), COUNTED(moved.keys, "key"),
			   COUNTED(moved.existing_keys, "key"));
		return EXIT_OK;
	}
	plain_line(stdout, "Moved %s with %s %s %s.", COUNTED(moved.sites, "site"),
		   COUNTED(moved.keys, "key"), is_import ? "into" : "from", migration->data_dir);
	puts(is_import ? "Start the hub without --sync-etcd. Never start a hub on that etcd again."
		       : "Start the hubs with --sync-etcd. Never start a hub on this data directory"
			 " without that flag again.");
	return EXIT_OK;
}

/* --- import ----------------------------------------------------------------------------------- */

static void note_embedded_etcd(struct migration *migration)
{
	char dir[PATH_MAX];

	if (k3s_embedded_etcd_of_import(migration->file, dir))
		snprintf(migration->k3s_note, sizeof(migration->k3s_note),
			 "k3s and RKE2 ignore datastore-endpoint and keep using their embedded etcd"
			 " while %s exists. Stop the server and move that directory away before"
			 " you switch to kedge.",
			 dir);
}

static int put_import(const struct migration *migration, const struct source *source,
		      const struct imported *imported)
{
	static const char *const extents[] = {[EXTENT_WHOLE] = "complete",
					      [EXTENT_UNSURE] = "unknown",
					      [EXTENT_SHORT] = "incomplete"};
	struct out out;

	out_init(&out);
	out_format(&out, "data-dir", "%s", migration->data_dir);
	out_number(&out, "keys", imported->tally.keys);
	out_number(&out, "bytes", imported->tally.bytes);
	out_number(&out, "leases", imported->leases);
	out_number(&out, "source-revision", source->revision);
	out_number(&out, "revision", imported->head);
	out_format(&out, "completeness", "%s", extents[source->extent]);
	out_truth(&out, "users-imported", source->users.size);
	out_begin_list(&out, "notes");
	if (source->extent)
		out_format(&out, NULL, "%s", source->remark);
	if (source->users_remark[0])
		out_format(&out, NULL, "%s", source->users_remark);
	if (migration->k3s_note[0])
		out_format(&out, NULL, "%s", migration->k3s_note);
	out_end(&out);
	return verb_print(migration->call, &out);
}

static int print_import(const struct migration *migration, const struct source *source,
			const struct imported *imported)
{
	static const char *const verdicts[] = {
		[EXTENT_WHOLE] = "The copy is equal to the source",
		[EXTENT_UNSURE] = "The source may lack recent writes; see the note below",
		[EXTENT_SHORT] = "This is NOT ALL of the data; see the note below",
	};

	if (migration->call->format != OUTPUT_TEXT)
		return put_import(migration, source, imported);
	plain_line(stdout, "Imported %s (%.1f MB) and %s of revision %lld into %s.",
		   COUNTED(imported->tally.keys, "key"), (double)imported->tally.bytes / 1e6,
		   COUNTED(imported->leases, "lease"), (long long)source->revision,
		   migration->data_dir);
	printf("%s (checksum %016llx). The store begins at revision %lld.\n",
	       verdicts[source->extent], (unsigned long long)imported->tally.sum[0],
	       (long long)imported->head);
	if (source->extent)
		print_note(source->remark);
	if (source->users.size)
		puts("Users and roles were imported too.");
	if (source->users_remark[0])
		print_note(source->users_remark);
	if (migration->k3s_note[0])
		print_note(migration->k3s_note);
	if (location_is_of_service(migration->data_dir))
		puts("When the old datastore has stopped, start kedge with: kedge setup server");
	else
		verb_print_start(migration->data_dir);
	return EXIT_OK;
}

static enum err open_file(struct input_file *input, struct migration *migration,
			  struct source **ret_source)
{
	enum err e = input_file_open(input, migration->file, migration->problem);
	struct source *source = NULL;

	if (!e)
		e = source_open_file(input->path, migration->prefix, &source, migration->problem);
	if (e)
		return e;
	if (input->lacks_wal) {
		source->extent =
			EXTENT_WHOLE; /* this remark replaces the one about a missing file */
		source_remark(source, EXTENT_UNSURE,
			      "%s was imported without a write-ahead log. If the database had a"
			      " -wal file when it was copied, the latest writes are missing: put"
			      " both files, uncompressed, into one directory and import again.",
			      input->name);
	}
	*ret_source = source;
	return ERR_OK;
}

static int import_keys(struct migration *migration)
{
	struct input_file input = {.name = NULL};
	char *problem = migration->problem;
	struct source *source = NULL;
	struct imported imported;
	int status = EXIT_OK;
	enum err e;

	e = migration->file
		    ? open_file(&input, migration, &source)
		    : source_open_etcd(&migration->access, migration->prefix, &source, problem);
	if (!e)
		e = import_run(source, migration->data_dir, migration->bump_revision, &imported,
			       problem);
	if (!e) {
		input_file_reword(&input, source->remark);
		note_embedded_etcd(migration);
		status = print_import(migration, source, &imported);
	}
	if (source)
		source->close(source);
	input_file_reword(&input, problem);
	input_file_close(&input);
	return e ? verb_cannot(problem, "import the data") : status;
}

int import_command_run(const struct invocation *call)
{
	bool moves_sites = invocation_has(call, "--sites");
	struct location location = {0};
	struct migration migration;
	const char *mistake;
	int status;

	migration_init(&migration, call, location.data_dir);
	mistake = check_flags(&migration);
	if (!mistake && moves_sites != invocation_has(call, "--sync-ca"))
		mistake = "--sites and --sync-ca must be used together.";
	if (mistake)
		return verb_usage_error(call, "%s", mistake);
	status = location_find_target(call, &location);
	if (status)
		return status;
	if (import_remove_unused(location.data_dir, migration.problem))
		return verb_cannot(migration.problem, "import the data");
	return moves_sites ? move_sites(&migration, true) : import_keys(&migration);
}

/* --- export ----------------------------------------------------------------------------------- */

#define EXPORT_EQUAL "The copy is equal to the source"
#define EXPORT_SHORT "This is NOT ALL of the data; see the note below"

static void print_still_written(const struct migration *migration, int64_t revision)
{
	putchar('\n');
	plain_line(stdout,
		   "NOTE: Clients are still writing to the server of %s. Writes after revision %lld"
		   " were NOT exported. To migrate, stop the API servers and export again.",
		   migration->data_dir, (long long)revision);
}

static int print_export(const struct migration *migration, const struct exported *exported)
{
	struct out out;

	if (migration->call->format != OUTPUT_TEXT) {
		out_init(&out);
		out_number(&out, "keys", exported->keys);
		out_number(&out, "leases", exported->leases);
		out_number(&out, "expired-keys", exported->ended);
		out_number(&out, "other-keys", exported->others);
		out_number(&out, "source-revision", exported->revision);
		out_number(&out, "revision", exported->etcd_revision);
		out_format(&out, "completeness", exported->written ? "incomplete" : "complete");
		return verb_print(migration->call, &out);
	}
	plain_line(stdout, "Exported %s and %s of revision %lld from %s to %s.",
		   COUNTED(exported->keys, "key"), COUNTED(exported->leases, "lease"),
		   (long long)exported->revision, migration->data_dir, migration->endpoints);
	puts(exported->written ? EXPORT_SHORT "." : EXPORT_EQUAL ".");
	if (exported->ended)
		printf("Expired leases have deleted %s since.\n", COUNTED(exported->ended, "key"));
	if (exported->others)
		printf("The etcd also has %s.\n", COUNTED(exported->others, "other key"));
	if (exported->written)
		print_still_written(migration, exported->revision);
	printf("\nNOTE: The keys have new revisions, and the etcd is at revision %lld. Once the API"
	       " server\nuses it, restart all clients that watch: controllers, kubelets and"
	       " operators.\n",
	       (long long)exported->etcd_revision);
	return EXIT_OK;
}

static int preview_export(struct migration *migration, const struct export_order *order)
{
	struct export_preview preview;
	struct out out;

	if (export_preview(order, &preview, migration->problem))
		return verb_cannot(migration->problem, "export the data");
	if (preview.existing && !order->overwrite)
		return verb_cannot("the etcd is not empty. Use an empty etcd, or add --overwrite",
				   "export the data");
	if (migration->call->format == OUTPUT_TEXT) {
		printf("Dry run: the export would write %s, of which %lld would replace a"
		       " different value. Nothing was changed.\n",
		       COUNTED(preview.keys, "key"), (long long)preview.replaced);
		return EXIT_OK;
	}
	out_init(&out);
	out_truth(&out, "dry-run", true);
	out_number(&out, "keys", preview.keys);
	out_number(&out, "replaced-keys", preview.replaced);
	return verb_print(migration->call, &out);
}

static int export_to_etcd(struct migration *migration)
{
	const struct export_order order = {
		.data_dir = migration->data_dir,
		.prefix = migration->prefix,
		.access = migration->access,
		.overwrite = invocation_has(migration->call, "--overwrite"),
	};
	struct exported exported;

	if (invocation_has(migration->call, "--dry-run"))
		return preview_export(migration, &order);
	if (export_run(&order, &exported, migration->problem))
		return verb_cannot(migration->problem, "export the data");
	return print_export(migration, &exported);
}

static int export_to_kine(struct migration *migration)
{
	const struct kine_order order = {
		.data_dir = migration->data_dir,
		.prefix = migration->prefix,
		.path = migration->file,
		.bump_revision = migration->bump_revision,
	};
	struct kine_exported exported;
	struct out out;

	if (kine_export_run(&order, &exported, migration->problem))
		return verb_cannot(migration->problem, "export the data");
	if (migration->call->format != OUTPUT_TEXT) {
		out_init(&out);
		out_number(&out, "keys", exported.tally.keys);
		out_number(&out, "bytes", exported.tally.bytes);
		out_number(&out, "renumbered-keys", exported.moved);
		out_number(&out, "source-revision", exported.revision);
		out_number(&out, "revision", exported.head);
		out_format(&out, "completeness", exported.written ? "incomplete" : "complete");
		return verb_print(migration->call, &out);
	}
	plain_line(stdout, "Exported %s (%.1f MB) of revision %lld from %s to %s.",
		   COUNTED(exported.tally.keys, "key"), (double)exported.tally.bytes / 1e6,
		   (long long)exported.revision, migration->data_dir, migration->file);
	printf("%s (checksum %016llx). The file begins at revision %lld.\n",
	       exported.written ? EXPORT_SHORT : EXPORT_EQUAL,
	       (unsigned long long)exported.tally.sum[0], (long long)exported.head);
	if (exported.moved)
		printf("%s got a higher revision, because kine needs one revision per "
		       "key.\n",
		       COUNTED(exported.moved, "key"));
	if (exported.written)
		print_still_written(migration, exported.revision);
	return EXIT_OK;
}

static bool save_target(struct migration *migration, bool moves_sites)
{
	const struct export_order order = {
		.data_dir = migration->data_dir,
		.prefix = moves_sites ? "/sites" : migration->prefix,
		.access = migration->access,
	};
	char path[PATH_MAX];

	if (!invocation_has(migration->call, "--overwrite") ||
	    invocation_has(migration->call, "--dry-run"))
		return true;
	if (export_backup(&order, path, migration->problem))
		return false;
	if (path[0])
		plain_line(stderr, "Saved the present keys of the etcd as the data directory %s.",
			   path);
	return true;
}

int export_command_run(const struct invocation *call)
{
	bool moves_sites = invocation_has(call, "--sites");
	struct migration migration;
	const char *mistake;

	migration_init(&migration, call, call->location.data_dir);
	mistake = check_flags(&migration);
	if (mistake)
		return verb_usage_error(call, "%s", mistake);
	if (migration.file && !strcmp(migration.file, "-"))
		return verb_usage_error(call, "FILE cannot be standard output.");
	if (migration.file && invocation_has(call, "--overwrite"))
		return verb_usage_error(call,
					"--overwrite needs --endpoints. FILE is never replaced.");
	if (!migration.file && migration.bump_revision)
		return verb_usage_error(call, "--bump-revision needs FILE. An etcd sets its own"
					      " revisions.");
	if (migration.file && invocation_has(call, "--dry-run"))
		return verb_usage_error(call, "--dry-run cannot be combined with FILE.");
	if (!save_target(&migration, moves_sites))
		return verb_cannot(migration.problem, "export the data");
	if (moves_sites)
		return move_sites(&migration, false);
	return migration.file ? export_to_kine(&migration) : export_to_etcd(&migration);
}
