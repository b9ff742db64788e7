/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/repair/donor.h"

#include "api/proto/pair_lineage.pb-c.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/core.h"

#include <sys/param.h>

#define PART_BYTES (512 * 1024)
#define TOTAL_BYTES_MAX (INT64_MAX / 4) /* so that sums of sizes cannot overflow */
#define FAILURES_REPORTED 3		/* fewer are normal, because the peer restarts too */
#define PAUSE_DOUBLINGS_MAX 12		/* 68 minutes */

#define KIND(name) KEDGE__LINEAGE__PAIR_DONOR__KIND__##name

static enum err send_message(const struct donor_link *link, uint64_t session,
			     const Kedge__Lineage__PairDonor *message)
{
	struct buffer bytes = BUFFER_INIT(2 * PART_BYTES);
	enum err e;

	if (!buffer_reserve(&bytes, kedge__lineage__pair_donor__get_packed_size(message)))
		return fault(ERR_NOMEM, "a message to the peer");
	bytes.size = kedge__lineage__pair_donor__pack(message, buffer_end(&bytes));
	e = transport_send(link->core->transport, session, TRANSPORT_DONOR, buffer_bytes(&bytes));
	buffer_fini(&bytes);
	return e;
}

static enum err send_kind(const struct donor_link *link, uint64_t session,
			  Kedge__Lineage__PairDonor__Kind kind)
{
	Kedge__Lineage__PairDonor message = KEDGE__LINEAGE__PAIR_DONOR__INIT;

	message.kind = kind;
	return send_message(link, session, &message);
}

static void start_job(const struct donor_link *link, struct donor_transfer *transfer)
{
	enum err e;

	transfer->is_busy = true;
	e = loop_offload(link->core->loop, &transfer->job);
	if (!e)
		return;
	transfer->error = e;
	transfer->job.done(&transfer->job);
}

static void end_transfer(struct donor_transfer *transfer)
{
	transfer->session = 0;
	atomic_store(&transfer->is_cancelled, transfer->is_busy);
	if (transfer->is_busy)
		return;
	donor_file_close(&transfer->file);
	buffer_fini(&transfer->data);
	transfer->data = BUFFER_INIT(PART_BYTES);
	transfer->offset = 0;
}

/* --- sending ---------------------------------------------------------------------------------- */

static void read_part(struct loop_job *job)
{
	struct donor_link *link = container_of(job, struct donor_link, out.job);
	struct donor_transfer *out = &link->out;

	out->data.size = 0;
	out->error = out->file.is_open ? ERR_OK
				       : donor_file_open(&out->file, link->core->data_dir,
							 out->source, &out->is_cancelled);
	if (!out->error)
		out->error = donor_file_read(&out->file, out->offset, &out->data);
}

static void on_read(struct loop_job *job)
{
	struct donor_link *link = container_of(job, struct donor_link, out.job);
	struct donor_transfer *out = &link->out;
	Kedge__Lineage__PairDonor part = KEDGE__LINEAGE__PAIR_DONOR__INIT;

	out->is_busy = false;
	part.kind = KIND(PART);
	part.database_bytes = out->file.database_bytes;
	part.total_bytes = out->file.total_bytes;
	part.data.data = (uint8_t *)(uintptr_t)buffer_bytes(&out->data).data;
	part.data.len = out->data.size;
	out->offset += (int64_t)out->data.size;
	if (out->session && !out->error)
		out->error = send_message(link, out->session, &part);
	if (out->session && out->error) {
		log_warn("pair: cannot send the database for the repair of the other member",
			 LOG_STRING("error", err_text(out->error)));
		send_kind(link, out->session, KIND(REFUSAL));
	}
	if (!out->session || out->error)
		end_transfer(out);
}

static void take_request(struct donor_link *link, uint64_t session)
{
	/* A machine that has not been accepted as the peer gets no data. */
	if (link->out.is_busy || !link->core->election.other.number) {
		send_kind(link, session, KIND(REFUSAL));
		return;
	}
	link->out.session = session;
	link->out.source = link->source;
	start_job(link, &link->out);
}

/* --- receiving -------------------------------------------------------------------------------- */

static void end_fetch(struct donor_link *link, const char *failure)
{
	if (link->in.session) {
		send_kind(link, link->in.session, KIND(END));
		link->is_complete = !failure;
	}
	if (link->in.session && failure) {
		link->failures = MIN(link->failures + 1, PAUSE_DOUBLINGS_MAX);
		link->pause_ticks = 1u << link->failures;
		log_warn("pair: cannot fetch the other member's database for the repair",
			 LOG_STRING("error", failure), LOG_INT("retry-seconds", link->pause_ticks));
	}
	if (!link->in.is_busy && link->in.file.is_open && !link->is_complete)
		donor_file_remove(link->core->data_dir);
	end_transfer(&link->in);
}

static void request_part(struct donor_link *link)
{
	enum err e = send_kind(link, link->in.session, KIND(REQUEST));

	if (e)
		end_fetch(link, err_text(e));
}

static void write_part(struct loop_job *job)
{
	struct donor_link *link = container_of(job, struct donor_link, in.job);
	struct donor_transfer *in = &link->in;

	in->error = in->file.is_open ? ERR_OK : donor_file_create(&in->file, link->core->data_dir);
	if (!in->error)
		in->error = donor_file_write(&in->file, in->offset, buffer_bytes(&in->data));
}

static void on_written(struct loop_job *job)
{
	struct donor_link *link = container_of(job, struct donor_link, in.job);
	struct donor_transfer *in = &link->in;

	in->is_busy = false;
	in->offset += (int64_t)in->data.size;
	if (in->session && !in->error && in->offset < in->file.total_bytes)
		request_part(link);
	else
		end_fetch(link, in->error ? err_text(in->error) : NULL);
}

/* A part belongs either to the database or to its WAL. */
static bool is_valid_part(const struct donor_file *file, int64_t offset, int64_t size)
{
	int64_t end = offset < file->database_bytes ? file->database_bytes : file->total_bytes;

	return file->database_bytes >= 0 && file->database_bytes <= file->total_bytes &&
	       file->total_bytes <= TOTAL_BYTES_MAX && size && offset + size <= end;
}

static void take_part(struct donor_link *link, const Kedge__Lineage__PairDonor *part)
{
	struct donor_transfer *in = &link->in;

	if (!in->offset) {
		in->file.database_bytes = part->database_bytes;
		in->file.total_bytes = part->total_bytes;
	}
	in->data.size = 0;
	if (!is_valid_part(&in->file, in->offset, (int64_t)part->data.len) ||
	    !buffer_append(&in->data, bytes_of(part->data.data, part->data.len)))
		end_fetch(link, "a part has an invalid size");
	else
		start_job(link, in);
}

/* --- interface -------------------------------------------------------------------------------- */

void donor_init(struct donor_link *link, struct pair_core *core)
{
	link->core = core;
	link->in.job = (struct loop_job){.work = write_part, .done = on_written};
	link->out.job = (struct loop_job){.work = read_part, .done = on_read};
	link->in.data = link->out.data = BUFFER_INIT(PART_BYTES);
}

bool donor_fetch(struct donor_link *link)
{
	if (link->in.session || link->in.is_busy || link->pause_ticks)
		return false;
	link->in.session = transport_session(link->core->transport);
	if (!link->in.session)
		return false;
	log_info("pair: fetching the other member's database to replace corrupt rows");
	request_part(link);
	return true;
}

void donor_tick(struct donor_link *link)
{
	if (link->pause_ticks)
		link->pause_ticks--;
}

void donor_end_session(struct donor_link *link)
{
	end_fetch(link, "the connection has ended");
	end_transfer(&link->out);
}

void donor_receive(void *context, uint64_t session, struct buffer *message)
{
	struct donor_link *link = context;
	Kedge__Lineage__PairDonor *in =
		kedge__lineage__pair_donor__unpack(NULL, message->size, buffer_bytes(message).data);
	bool is_awaited = session == link->in.session && !link->in.is_busy;

	if (!in) {
		end_fetch(link, "a message is malformed");
		return;
	}
	if (in->kind == KIND(REQUEST))
		take_request(link, session);
	else if (in->kind == KIND(END))
		end_transfer(&link->out);
	else if (in->kind == KIND(PART) && is_awaited)
		take_part(link, in);
	else if (is_awaited)
		end_fetch(link, "the other member cannot send it; see its log");
	kedge__lineage__pair_donor__free_unpacked(in, NULL);
}

bool donor_is_failing(const struct donor_link *link)
{
	return link->failures >= FAILURES_REPORTED;
}

bool donor_is_sending(const struct donor_link *link)
{
	return link->out.session;
}
