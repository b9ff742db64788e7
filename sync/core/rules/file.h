/* SPDX-License-Identifier: Apache-2.0 */
/* file.h - reading a rule file.  Internal to sync/core/rules. */
#ifndef SYNC_CORE_RULES_FILE_H
#define SYNC_CORE_RULES_FILE_H

#include "shim/base/yaml_text.h"
#include "sync/core/rules/gates.h"
#include "sync/core/rules/internal.h"

struct words { /* what a value may say */
	const char *name;
	const char *const *list;
	size_t count;
};

struct reader {
	yaml_document_t document;
	struct rules *rules;
	const struct setting *setting; /* whose value is read */
	char *problem;
	bool no_memory;
};

struct setting {
	const char *name;
	/* into: what the mapping is about, or the member of it that `at` says. */
	bool (*read)(struct reader *reader, yaml_node_t *value, void *into);
	size_t at;
	const char *const *words; /* of set_word() */
	int64_t most;		  /* the number of them; of set_number(): 0: 999,999,999 */
};

/* The usual ones. */
bool set_word(struct reader *reader, yaml_node_t *node, void *into);	 /* an enum */
bool set_truth(struct reader *reader, yaml_node_t *node, void *into);	 /* a bool */
bool set_text(struct reader *reader, yaml_node_t *node, void *into);	 /* kept struct bytes */
bool set_number(struct reader *reader, yaml_node_t *node, void *into);	 /* an int64_t */
bool set_duration(struct reader *reader, yaml_node_t *node, void *into); /* the same, of ms */
bool set_already(struct reader *reader, yaml_node_t *node, void *into);	 /* read before, or later */

struct settings { /* what a mapping may hold */
	const char *what;
	const struct setting *list;
	size_t count;
};

/* Always false, so that it can be returned. */
bool file_fail(struct reader *reader, const yaml_node_t *node, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* A step of build.c failed: its problem, or no memory. */
bool file_fail_build(struct reader *reader, const yaml_node_t *node, const char *problem);

yaml_node_t *file_node(struct reader *reader, int number);
/* Of a list: how many it has, 0 where it is none; and one of them. */
size_t file_count(const yaml_node_t *list);
yaml_node_t *file_item(struct reader *reader, const yaml_node_t *list, size_t number);
/* Texts point into the document; kept ones are in the table's arena. */
bool file_text(struct reader *reader, const yaml_node_t *node, const char *name,
	       struct bytes *ret_text);
bool file_keep_text(struct reader *reader, const yaml_node_t *node, const char *name,
		    struct bytes *ret_text);
/* Of a namespace or site: those have no capitals, whatever people type. */
bool file_keep_name(struct reader *reader, const yaml_node_t *node, const char *name,
		    struct bytes *ret_text);
/* One of the words, in capitals or not. */
bool file_word(struct reader *reader, const yaml_node_t *node, const struct words *words,
	       int *ret_number);

/* The value of a key; NULL: it is not there, or this is no mapping. */
yaml_node_t *file_value(struct reader *reader, const yaml_node_t *mapping, const char *name);
bool file_is_twice(struct reader *reader, const yaml_node_t *mapping, const yaml_node_pair_t *at,
		   struct bytes name);
#define SETTINGS(what, list) (&(struct settings){(what), (list), sizeof(list) / sizeof(*(list))})

/* Every pair of the mapping to its setting. */
bool file_settings(struct reader *reader, const yaml_node_t *mapping,
		   const struct settings *settings, void *target);

/* The key of a row as it is stored: kubectl's names for built-in kinds are taken, too.  *ret_other:
 * a second key that may be meant; or empty. */
bool file_key(struct reader *reader, struct bytes text, struct bytes *ret_key,
	      struct bytes *ret_other);

/* --- doubts.c: noted, not refused ------------------------------------------------------------- */

void file_doubt(struct reader *reader, const yaml_node_t *node, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
void file_doubt_namespace(struct reader *reader, const yaml_node_t *node, struct bytes name);
void file_doubt_kind(struct reader *reader, const yaml_node_t *node, struct bytes name);
void file_doubt_version(struct reader *reader, const yaml_node_t *node, struct bytes version);
void file_doubt_scope(struct reader *reader, const yaml_node_t *node,
		      const struct gates_keys *keys);

/* Checks the finished, sorted table against the file.  Returns false if memory runs out. */
bool file_review(struct reader *reader, const yaml_node_t *root);
/* Checks the `winners` and `except-types` of the rule at `node`. */
void file_review_fields(struct reader *reader, const yaml_node_t *node, const struct rule *rule);

bool file_rows(struct reader *reader, yaml_node_t *node, void *target);
bool file_namespaces(struct reader *reader, yaml_node_t *node, void *target);
bool file_gates(struct reader *reader, yaml_node_t *node, void *target);
/* When all is read: what the gates say of rows. */
bool file_gates_close(struct reader *reader, yaml_node_t *node);

#endif
