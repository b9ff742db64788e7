/* SPDX-License-Identifier: Apache-2.0 */
/* reconfigure_probe.c - the network requests of `kedge pair set`, off the pair's thread. */
#include "shim/base/list.h"
#include "shim/net/connect.h"
#include "shim/pair/membership/reconfigure_internal.h"
#include "shim/pair/witness/witness.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static bool ask_witness(struct probe *probe)
{
	if (!witness_ask(&probe->witness, &probe->question, &probe->reply, probe->error)) {
		if (!probe->error[0])
			snprintf(probe->error, sizeof(probe->error), "the witness did not answer");
		return false;
	}
	if (probe->reply.kind != REPLY_REFUSED)
		return true;
	snprintf(probe->error, sizeof(probe->error), "the witness at %s refused: %s",
		 probe->witness.address, probe->reply.text);
	return false;
}

static void work(struct loop_job *job)
{
	struct probe *probe = container_of(job, struct probe, job);

	if (probe->witness.address[0] && !ask_witness(probe))
		return;
	for (size_t i = 0; i < TRANSPORT_ADDRESSES_MAX && probe->addresses.list[i][0]; i++) {
		const char *address = probe->addresses.list[i], *why = "";
		int fd = connect_tcp(address, WITNESS_WAIT_MS, &why);

		if (fd < 0) {
			snprintf(probe->error, sizeof(probe->error),
				 "cannot connect to %.130s: %s. Check the route and the firewall",
				 address, why);
			return;
		}
		close(fd);
	}
}

static void on_done(struct loop_job *job)
{
	struct probe *probe = container_of(job, struct probe, job);

	if (!probe->change->core->is_stopping)
		probe->done(probe->change, probe);
	free(probe);
}

void probe_start(struct reconfigure *change, struct probe *probe)
{
	struct probe *copy = malloc(sizeof(*copy));

	memcpy(probe->question.pair, change->core->state.member.pair, PAIR_ID_BYTES);
	probe->question.member = change->core->state.member.index;
	probe->change = change;
	probe->job = (struct loop_job){.work = work, .done = on_done};
	if (copy) {
		*copy = *probe;
		if (!loop_offload(change->core->loop, &copy->job))
			return;
	}
	free(copy);
	snprintf(probe->error, sizeof(probe->error), "out of memory");
	probe->done(change, probe);
}
