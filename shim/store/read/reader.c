/* SPDX-License-Identifier: Apache-2.0 */
/* reader.c - opens and closes the connection with which one thread reads the store. */
#include "shim/store/store.h"

#include "shim/store/internal.h"
#include "shim/store/scratch.h"
#include "shim/store/write/deferred.h"
#include "shim/store/write/writer.h"

#include <stdlib.h>

/* Opens the connection at first, and again after a defragmentation has closed it. */
static enum err connect_if_needed(struct conn *conn)
{
	const struct store *store = container_of(conn, struct store_reader, conn)->store;
	enum err e;

	if (conn->db)
		return ERR_OK;
	e = place_check(&store->place, store->db_path);
	if (!e)
		e = conn_reopen(conn, store->db_path, CONN_READ, store->config.no_fsync);
	if (!e) /* The file may have been replaced in the meantime. */
		e = place_check(&store->place, store->db_path);
	if (e)
		conn_suspend(conn);
	return e;
}

enum err store_reader_new(struct store *store, struct store_reader **ret_reader)
{
	struct store_reader *reader = calloc(1, sizeof(*reader));
	enum err e;

	if (!reader)
		return fault(ERR_NOMEM, "a reader");
	reader->store = store;
	if (store->is_scratch) {
		scratch_reader_init(reader);
		e = place_check(&store->place, store->db_path);
	} else {
		reader->conn.before_use = connect_if_needed;
		conn_gate_add(&store->writer->readers, &reader->conn);
		e = conn_exec(&reader->conn, ""); /* to report a failure to open now */
	}
	if (e) {
		store_reader_free(reader);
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
	conn_gate_remove(&reader->conn);
	conn_close(&reader->conn);
	free(reader);
}
