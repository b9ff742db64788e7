/* SPDX-License-Identifier: Apache-2.0 */
/* version_verb.c - `kedge version`. */
#include "shim/app/cli/verb.h"

#include "shim/base/exit.h"
#include "shim/base/version.h"
#include "shim/metrics/version.h"

#include <nghttp2/nghttp2.h>
#include <openssl/crypto.h>
#include <sqlite3.h>
#include <sys/utsname.h>
#include <uv.h>

int version_run(const struct invocation *call)
{
	struct utsname system;
	struct out out;

	if (call->format == OUTPUT_TEXT) {
		version_print(false);
		return EXIT_OK;
	}
	out_init(&out);
	out_format(&out, "version", "%s", KEDGE_VERSION);
	out_format(&out, "git-sha", "%s", version_build());
	out_format(&out, "etcd-api", "%s", ETCD_API_VERSION);
	out_format(&out, "sqlite", "%s", sqlite3_libversion());
	out_format(&out, "openssl", "%s", OpenSSL_version(OPENSSL_VERSION_STRING));
	out_format(&out, "nghttp2", "%s", nghttp2_version(0)->version_str);
	out_format(&out, "libuv", "%s", uv_version_string());
	if (!uname(&system))
		out_format(&out, "platform", "linux/%s", system.machine);
	return verb_print(call, &out);
}
