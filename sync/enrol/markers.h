/* SPDX-License-Identifier: Apache-2.0 */
/* markers.h - the files with which `kedge join` records how a site joined.
 *
 * They are separate files in DATA_DIR/sync, because releases up to 0.3.0 refuse a site.pem with
 * lines that they do not know.  A pair member of those releases also refuses an identity bundle
 * with an unknown file, but stores and passes on every file whose name begins with "box.".  The
 * underscore keeps the markers apart from a hub's files box.SITE.
 * Threads: any.  Errors: in problem[]. */
#ifndef SYNC_ENROL_MARKERS_H
#define SYNC_ENROL_MARKERS_H

#include "sync/core/rules/site_secrets.h"
#include "sync/enrol/token.h"

/* The site first joined with a release after 0.3.0, and has the defaults of RULES_ROLE_SITE. */
#define MARKER_DEFAULTS "box._defaults"
/* The machine replaces another one, and has not received the site's data from the hub yet. */
#define MARKER_REPLACING "box._replacing"
/* An earlier identity in this data directory had the profile shared.  The marker stays, because a
 * snapshot from that time may be restored later. */
#define MARKER_WAS_SHARED "box._was-shared"

/* Called under the lock of the sync directory, before the new identity is saved. */
enum err markers_write(const char *sync_dir, const struct token *token,
		       char problem[ENROL_PROBLEM_BYTES]);

enum rules_role markers_site_role(const char *data_dir);
bool markers_was_shared(const char *data_dir);
bool markers_is_replacing(const char *data_dir);
enum err markers_end_replacing(const char *data_dir, char problem[ENROL_PROBLEM_BYTES]);

/* The file sync/prefix keeps a detected --etcd-prefix, such as "/k0s/", in case the database is
 * lost.  Without the file, the prefix is empty.  Failures to write it are ignored. */
void markers_save_prefix(const char *data_dir, const char *prefix);
void markers_read_prefix(const char *data_dir, char *ret_prefix, size_t size);

#endif
