/* SPDX-License-Identifier: Apache-2.0 */
/* downgrade.c - the rules follow etcd's server/etcdserver/version/version.go. */
#include "shim/rpc/downgrade.h"

#include "shim/base/version.h"
#include "shim/rpc/rpc_internal.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ACTION(name) ETCDSERVERPB__DOWNGRADE_REQUEST__DOWNGRADE_ACTION__##name

/* --- the reported version --------------------------------------------------------------------- */

/* A downgrade to another version, which another release of kedge enabled, counts as finished. */
static bool is_enabled(const Kedge__Cluster__Record *record)
{
	return !strcmp(record->downgrade_target, ETCD_DOWNGRADE_VERSION);
}

static const char *version_of(bool is_downgraded)
{
	return is_downgraded ? ETCD_DOWNGRADE_VERSION : ETCD_CLUSTER_VERSION;
}

bool downgrade_is_enabled(struct cluster_record *record)
{
	const Kedge__Cluster__Record *now;

	return !cluster_record_get(record, &now) && is_enabled(now);
}

const char *downgrade_version(struct cluster_record *record)
{
	return version_of(downgrade_is_enabled(record));
}

/* --- versions --- */

struct semantic_version {
	long long number[3]; /* major, minor, patch */
};

/* Accepts the optional "-..." and "+..." of a semantic version: letters, digits, dots and
 * hyphens. */
static bool is_suffix(const char *text)
{
	static const char allowed[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-";

	if (*text == '-')
		text += strspn(text, allowed);
	if (*text == '+')
		text += 1 + strspn(text + 1, allowed);
	return !*text;
}

/* Parses `parts` numbers separated by dots.  Only a version of three parts may have a suffix. */
static bool parse_version(const char *text, size_t parts, struct semantic_version *ret_version)
{
	struct semantic_version version = {0};

	for (size_t i = 0; i < parts; i++) {
		char *end;

		if (!isdigit((unsigned char)*text) || strspn(text, "0123456789") > 18)
			return false;
		version.number[i] = strtoll(text, &end, 10);
		text = end;
		if (i + 1 < parts && *text++ != '.')
			return false;
	}
	*ret_version = version;
	return parts == 3 ? is_suffix(text) : !*text;
}

/* --- the call --- */

struct downgrading {
	struct rpc_write write; /* must be the first member */
	int action;
	struct semantic_version target;
	struct semantic_version found; /* the cluster's version before the change */
};

static_assert(sizeof(struct downgrading) <= CLUSTER_STATE_BYTES, "room of the call");

/* VALIDATE also runs on the writer, so that it sees every acknowledged change. */
static enum err on_writer(struct apply *apply, void *context)
{
	static char none[] = "", target[] = ETCD_DOWNGRADE_VERSION;
	struct downgrading *job = context;
	Kedge__Cluster__Record *record;
	enum err e = cluster_record_read(apply, &job->write.results, &record);

	if (e)
		return e;
	parse_version(version_of(is_enabled(record)), 3, &job->found);
	if (job->action == ACTION(CANCEL)) {
		if (!*record->downgrade_target)
			return ERR_OK; /* etcd only logs that no downgrade is enabled */
		record->downgrade_target = none;
		return cluster_record_write(apply, &job->write.results, record);
	}
	if (job->target.number[0] != job->found.number[0] ||
	    job->target.number[1] != job->found.number[1] - 1)
		return ERR_DOWNGRADE_TARGET;
	if (is_enabled(record))
		return ERR_DOWNGRADE_ENABLED;
	if (job->action == ACTION(VALIDATE))
		return ERR_OK;
	record->downgrade_target = target;
	return cluster_record_write(apply, &job->write.results, record);
}

static void reply(struct call *call, const struct op *op)
{
	const struct downgrading *job = call_state(call);
	Etcdserverpb__ResponseHeader header = rpc_pb_header(rpc_of(call), op->revision);
	Etcdserverpb__DowngradeResponse response = ETCDSERVERPB__DOWNGRADE_RESPONSE__INIT;
	char version[48];

	snprintf(version, sizeof(version), "%lld.%lld", job->found.number[0], job->found.number[1]);
	response.header = &header;
	response.version = version;
	rpc_reply_packed(call, &response.base);
}

static enum err prepare(struct call *call, const Etcdserverpb__DowngradeRequest *request)
{
	struct downgrading *job = call_state(call);

	job->action = (int)request->action;
	if (job->action < ACTION(VALIDATE) || job->action > ACTION(CANCEL))
		return ERR_UNKNOWN_METHOD;
	if (job->action != ACTION(CANCEL) && !parse_version(request->version, 3, &job->target) &&
	    !parse_version(request->version, 2, &job->target))
		return ERR_DOWNGRADE_FORMAT;
	return rpc_know_asker(call);
}

void maintenance_downgrade(struct call *call, struct bytes message)
{
	const Etcdserverpb__DowngradeRequest *request =
		rpc_take_request(call, &etcdserverpb__downgrade_request__descriptor, message);
	enum err e;

	if (!request)
		return;
	e = prepare(call, request);
	if (e)
		call_fail(call, e);
	else
		rpc_apply(call, on_writer, reply);
}
