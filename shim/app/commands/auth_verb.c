/* SPDX-License-Identifier: Apache-2.0 */
/* auth_verb.c - `kedge auth reset-root-password`, for a server that is stopped. */
#include "shim/app/cli/verb.h"

#include "shim/auth/password.h"
#include "shim/auth/root_reset.h"
#include "shim/auth/users.h"
#include "shim/base/audit.h"
#include "shim/base/encoding.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/snapshot/shell.h"
#include "shim/store/files/data_files.h"
#include "shim/store/files/datadir.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define COMMAND "auth reset-root-password"
#define OPERATION "reset the root password"
#define NO_ROOT \
	"this database has no user root, so authentication is not enabled and no password is " \
	"needed. Check --data-dir"
#define INPUT_BYTES 256 /* more than a password with a byte order mark and a line ending */

static const char pair_steps[] =
	"kedge: cannot " OPERATION ": this data directory belongs to a pair, and a\n"
	"change on one stopped member would not be replicated.  Take these steps:\n"
	"  1. Stop the follower.  Wait until `kedge pair status` on the leader shows that it\n"
	"     runs without its peer, then stop the leader.\n"
	"  2. Run `kedge pair leave` on both members.  The leader keeps its data.\n"
	"  3. Run this command on the former leader.\n"
	"  4. Run `kedge pair create --address IP:PORT` there and `kedge pair join -`\n"
	"     on the other member, then start both.\n";

/* --- the password ----------------------------------------------------------------------------- */

/* These two return what is wrong, or NULL. */
static const char *prompt_twice(char password[INPUT_BYTES])
{
	const char *typed = getpass("New password for root: ");

	if (typed) {
		snprintf(password, INPUT_BYTES, "%s", typed);
		typed = getpass("Type the password again: ");
	}
	if (!typed)
		return "cannot read the password from the terminal; pass it on standard input";
	return strncmp(password, typed, INPUT_BYTES - 1) ? "the two passwords differ" : NULL;
}

static const char *read_line(char password[INPUT_BYTES])
{
	struct bytes text;
	size_t size = 0;
	int c;

	while (size < INPUT_BYTES - 1 && (c = getchar()) != EOF && c != '\n')
		password[size++] = (char)c;
	if (size && password[size - 1] == '\r')
		size--;
	password[size] = 0;
	if (strlen(password) != size)
		return "the password contains a NUL byte; save it as UTF-8, not as UTF-16";
	text = encoding_skip_mark(bytes_of(password, size + 1));
	memmove(password, text.data, text.size);
	return NULL;
}

static const char *read_hash(char hash[PASSWORD_HASH_BYTES])
{
	char password[INPUT_BYTES] = "";
	const char *problem = isatty(STDIN_FILENO) ? prompt_twice(password) : read_line(password);

	if (!problem && !password[0])
		problem = "the password is empty; type one, or pass it on standard input";
	if (!problem && strlen(password) > PASSWORD_BYTES_MAX)
		problem = "the password is longer than 72 bytes; choose a shorter one";
	if (!problem && password_hash(password, PASSWORD_COST_DEFAULT, hash))
		problem = "cannot hash the password";
	explicit_bzero(password, sizeof(password));
	return problem;
}

/* --- the data directory ----------------------------------------------------------------------- */

static int stat_in(const char *data_dir, const char *name, struct stat *ret_file)
{
	char path[PATH_MAX + NAME_MAX];

	snprintf(path, sizeof(path), "%s/%s", data_dir, name);
	return stat(path, ret_file);
}

/* Files that the store creates must belong to the server's user.  The real user stays, for the
 * audit trail. */
static bool act_as_owner(const char *data_dir)
{
	struct stat database;

	if (stat_in(data_dir, STORE_DB_NAME, &database)) {
		plain_line(stderr,
			   "kedge: cannot access %s/" STORE_DB_NAME ": %s; check"
			   " --data-dir, and run the command as root or as the owner of the data",
			   data_dir, strerror(errno));
		return false;
	}
	if (geteuid() == database.st_uid ||
	    (!setegid(database.st_gid) && !seteuid(database.st_uid)))
		return true;
	plain_line(stderr,
		   "kedge: cannot " OPERATION ": %s belongs to uid %ld. Run the command as that"
		   " user or as root",
		   data_dir, (long)database.st_uid);
	return false;
}

/* The entry waits for the server in the directory sync, which a single server may not have yet. */
static void leave_audit_entry(const char *data_dir)
{
	char path[PATH_MAX + NAME_MAX];

	snprintf(path, sizeof(path), "%s/sync", data_dir);
	if (mkdir(path, 0700) && errno != EEXIST)
		plain_line(stderr, "kedge: cannot create %s for the audit entry: %s", path,
			   strerror(errno));
	audit_leave(data_dir,
		    &(struct audit_entry){.verb = COMMAND, .object = BYTES_LITERAL("root")});
}

/* If the database cannot be read, opening the store reports the cause. */
static bool lacks_users(const char *data_dir)
{
	char ignored[STORE_PROBLEM_BYTES];
	struct shell shell = {0};
	sqlite3_stmt *stmt = NULL;
	bool is_read = false, found = false;

	if (!shell_open(&shell, data_dir, ignored))
		stmt = conn_stmt(&shell.conn, STMT_STATE_GET);
	if (stmt) {
		sqlite3_bind_blob(stmt, 1, USERS_RECORD, strlen(USERS_RECORD), SQLITE_STATIC);
		is_read = !conn_step(&shell.conn, stmt, &found);
		sqlite3_reset(stmt);
	}
	shell_close(&shell);
	return is_read && !found;
}

/* Opening the store writes to the database, so the refusals come first.  Returns one, or NULL. */
static const char *prepare(const char *data_dir, char hash[PASSWORD_HASH_BYTES],
			   char problem[STORE_PROBLEM_BYTES])
{
	const char *refusal = problem;
	int lock = -1;

	if (!datadir_lock(data_dir, &lock, problem))
		refusal = lacks_users(data_dir) ? NO_ROOT : read_hash(hash);
	datadir_unlock(lock);
	return refusal;
}

static int reset(struct store *store, const struct invocation *call, const char *hash)
{
	const char *data_dir = call->location.data_dir;
	enum err e = root_reset(store, hash);

	if (e == ERR_AUTH_NO_ROOT_USER)
		return verb_cannot(NO_ROOT, OPERATION);
	if (e) {
		plain_line(stderr, "kedge: cannot store the password in %s: %s", data_dir,
			   err_text(e));
		return e == ERR_DAMAGED ? EXIT_DAMAGED : EXIT_FAILED;
	}
	leave_audit_entry(data_dir);
	if (call->format != OUTPUT_TEXT)
		return verb_print_json(call, BYTES_LITERAL("{\"reset\":true}\n"));
	puts("The password of root is changed. Start the server.");
	return EXIT_OK;
}

int auth_reset_run(const struct invocation *call)
{
	const char *data_dir = call->location.data_dir;
	const struct store_config config = {
		.data_dir = data_dir,
		.refuses_new = "the database is empty; check --data-dir",
		.clock = &clock_system,
	};
	char problem[STORE_PROBLEM_BYTES], hash[PASSWORD_HASH_BYTES];
	const char *refusal;
	struct store *store;
	enum err e;
	int status;

	if (!act_as_owner(data_dir))
		return EXIT_FAILED;
	if (data_roles_of(data_dir).is_member) {
		fputs(pair_steps, stderr);
		return EXIT_FAILED;
	}
	refusal = prepare(data_dir, hash, problem);
	if (refusal)
		return verb_cannot(refusal, OPERATION);
	e = store_open(&config, &store, problem);
	if (e) {
		verb_cannot(problem, OPERATION);
		return e == ERR_DAMAGED ? EXIT_DAMAGED : EXIT_FAILED;
	}
	status = reset(store, call, hash);
	store_close(store);
	return status;
}
