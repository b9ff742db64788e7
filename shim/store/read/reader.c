/* SPDX-License-Identifier: Apache-2.0 */
/* reader.c - opens and closes the connection with which one thread reads the store. */
#include "shim/store/store.h"

#include "shim/store/internal.h"
#include "shim/store/scratch.h"
#include "shim/store/write/deferred.h"

#include <stdlib.h>

enum err store_reader_new(struct store *store, struct store_reader **ret_reader)
{
	struct store_reader *reader = calloc(1, sizeof(*reader));
	enum err e;

	if (!reader)
		return fault(ERR_NOMEM, "a reader");
	reader->store = store;
	e = place_check(&store->place, store->db_path);
	if (!e && store->is_scratch)
		scratch_reader_init(reader);
	else if (!e)
		e = conn_open(&reader->conn, store->db_path, CONN_READ, store->config.no_fsync);
	if (!e) /* The file may have been replaced in the meantime. */
		e = place_check(&store->place, store->db_path);
	if (e) {
		conn_close(&reader->conn);
		free(reader);
		return e;
	}
	reader->conn.values = store->values;
	if (store->light)
		reader->conn.uncommitted = deferred_rows(store->light);
	reader->conn.keeps_values = true;
	*ret_reader = reader;
	return ERR_OK;
}

void store_reader_free(struct store_reader *reader)
{
	if (!reader)
		return;
	scratch_reader_fini(reader);
	conn_close(&reader->conn);
	free(reader);
}
