/* SPDX-License-Identifier: Apache-2.0 */
/* definition.h - the CustomResourceDefinition of a key, as it stands in this site's store.
 *
 * Of a custom resource it says exactly what the apiserver here reads: objects in the versions that
 * it names, served or not.  One in another version makes each list and watch of the resource fail.
 * What has no definition here is not listed, so nothing can fail.
 *
 * Threads: what takes a struct definition is the writer's, the rest is pure. */
#ifndef SYNC_CORE_LEDGER_DEFINITION_H
#define SYNC_CORE_LEDGER_DEFINITION_H

#include "sync/core/codec/definition.h"
#include "sync/core/ledger/space.h"
#include "sync/core/rules/rules.h"

/* Below the registry; the name of a definition is PLURAL.GROUP. */
#define CRD_FOLDER "apiextensions.k8s.io/customresourcedefinitions/"

struct definition { /* the last one that was read, good for one op; zeroed: none */
	struct arena arena;
	struct bytes key;
	bool is_there;
	struct versions versions;
};

/* In the arena; empty where the key is of no kind with a group in its path. */
enum err definition_key(const struct rules *rules, const struct rules_key *key, struct arena *arena,
			struct bytes *ret_key);

/* The prefix of the keys of a definition's objects, in the arena; empty for any other key. */
enum err definition_objects(const struct rules *rules, struct bytes key, struct arena *arena,
			    struct bytes *ret_prefix);

/* Reads it unless it is the last one.  `key` is copied. */
enum err definition_read(struct definition *definition, struct space_apply *apply,
			 struct bytes key);
bool definition_has(const struct versions *versions, struct bytes version);
/* api_version: "example.com/v2".  False where that is not known for certain. */
bool definition_lacks(const struct versions *versions, struct bytes api_version);
/* When an op begins, and when a row of the key is written. */
void definition_forget(struct definition *definition);

#endif
