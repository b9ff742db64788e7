/* SPDX-License-Identifier: Apache-2.0 */
/* config.h - the identity and the rules of a ledger, which the stamper and the engine both use.
 *
 * All pointers are borrowed. */
#ifndef SYNC_CORE_LEDGER_CONFIG_H
#define SYNC_CORE_LEDGER_CONFIG_H

#include "shim/base/bytes.h"
#include "shim/base/err.h"
#include "sync/core/rules/rules.h"

struct gates;

/* What this site's apiserver can read.  Values from peers that it cannot read are held (reads.h).
 * The lists are borrowed for the lifetime of the engine. */
struct readable {
	const struct storage_versions *versions; /* by key prefix; if empty, all are readable */
	size_t version_count;
	const struct bytes *key_ids; /* encryption keys, such as "aescbc:v1:key1" */
	size_t key_id_count;
	bool knows_keys; /* false: every encrypted value counts as readable */
	/* Peers store these keys under another prefix, as both sides of a twin do.  A value that
	 * aesgcm or kms has bound to its key is then unreadable here. */
	bool is_moved;
};

struct ledger_config {
	void *context; /* for the next two callbacks, which any thread may call */
	int64_t (*wall_ms)(void *context); /* 0: the time is not known */
	/* Durable when it returns OK. */
	enum err (*watermark_write)(void *context, struct bytes watermark);
	struct bytes disk; /* changes when the database is copied: its inode and device */
	struct readable readable;
	const struct rules *rules;
	/* Which changes are applied without approval.  NULL: all that can be applied. */
	const struct gates *gates;
	/* The namespaces that this site replicates (rules_covers()); empty: all.  A site that
	 * replicates only some has a single peer, which replicates all.  engine_take_namespaces()
	 * changes this field. */
	struct bytes namespaces;
	struct bytes twin; /* the site's name as the rules use it */
	bool is_hub;
	bool keeps_volumes;	 /* at a site: kept_volume.h */
	int64_t keep_deleted_ms; /* deleted.h; 0: deleted objects are not kept */
	/* If the store holds several sites: the prefix of this site's keys, "/sites/berlin", and of
	 * its records, "berlin/" (space.h).  Both are empty if the site has the whole store.
	 * `others` is the prefix of other spaces, for an engine that has all remaining keys. */
	struct bytes space;
	struct bytes records;
	struct bytes others;
	unsigned mistakes; /* tests only: see mistakes.h */
};

static inline int64_t ledger_wall_ms(const struct ledger_config *config)
{
	return config->wall_ms(config->context);
}

#endif
