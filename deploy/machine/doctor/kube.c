/* SPDX-License-Identifier: Apache-2.0 */
/* kube.c - certificates of the Kubernetes control plane that end soon. */
#include "deploy/machine/doctor/doctor.h"
#include "deploy/machine/system/bounded.h"
#include "shim/base/plural.h"
#include "shim/base/problem_table.h"

#include "shim/base/stream.h"
#include "shim/base/thresholds.h"
#include "shim/metrics/kube_certificates.h"

#include <string.h>
#include <time.h>

#define READ_TIMEOUT_S 10
#define RENEWAL_OVERDUE_DAYS 75 /* `kedge k3s renew` acts at least a week earlier */
#define SUBJECT "kubernetes"

static int read_them(void *context, int out_fd)
{
	struct kube_certificates found;

	(void)context;
	kube_certificates_read("", &found);
	return !stream_write(out_fd, bytes_of(&found, sizeof(found)));
}

static void say_soon(struct doctor *doctor, const struct kube_certificates *found)
{
	const char *alert = problem_kinds[PROBLEM_CONTROL_PLANE_CERTIFICATE_EXPIRES].name;
	int64_t now_s = (int64_t)time(NULL);
	int64_t urgent_s = now_s + THRESHOLD_CERTIFICATE_DAYS * DAY_S;
	size_t soon = kube_certificates_soon(found, now_s);
	char names[KUBE_TEXT_BYTES];

	for (size_t i = 0; i < soon; i++)
		if (kube_certificates_name(found, i, now_s, names))
			findings_add(doctor->findings,
				     &(struct finding){
					     .level = found->soonest[i].expiry_s < now_s
							      ? FINDING_WRONG
							      : FINDING_WARNING,
					     .alert = alert,
					     .is_urgent = found->soonest[i].expiry_s < urgent_s,
					     .subject = SUBJECT,
					     .text = names,
					     .mend = kube_certificate_mend(&found->soonest[i]),
				     });
	if (found->count && !soon)
		findings_say(doctor->findings, FINDING_OK, SUBJECT, NULL,
			     "the control plane certificate that expires first, %s, is valid for "
			     "%s",
			     found->soonest[0].path,
			     COUNTED((found->soonest[0].expiry_s - now_s) / 86400, "more day"));
}

/* A certificate that awaits its regular renewal is no problem. */
static void omit_renewable(struct doctor *doctor, struct kube_certificates *found)
{
	const int64_t overdue_s = (int64_t)time(NULL) + RENEWAL_OVERDUE_DAYS * DAY_S;
	const size_t soon = kube_certificates_soon(found, (int64_t)time(NULL));
	size_t kept = 0;

	for (size_t i = 0; i < soon; i++)
		if (!kube_certificate_is_k3s_leaf(&found->soonest[i]) ||
		    found->soonest[i].expiry_s < overdue_s)
			found->soonest[kept++] = found->soonest[i];
	if (kept == soon)
		return;
	found->count = kept;
	findings_say(doctor->findings, FINDING_OK, SUBJECT, NULL,
		     "certificates of k3s await their regular renewal");
}

void doctor_kube(struct doctor *doctor)
{
	struct buffer bytes = BUFFER_INIT(sizeof(struct kube_certificates));
	struct kube_certificates found;

	if (!bounded_run(READ_TIMEOUT_S, read_them, NULL, &bytes) && bytes.size == sizeof(found)) {
		memcpy(&found, buffer_bytes(&bytes).data, sizeof(found));
		if (doctor->renews_k3s)
			omit_renewable(doctor, &found);
		say_soon(doctor, &found);
		if (found.unreadable[0])
			findings_say(
				doctor->findings, FINDING_UNKNOWN, SUBJECT,
				"to check when these certificates expire, run: sudo kedge doctor",
				"this user has no permission to read %s", found.unreadable);
	} else {
		findings_say(doctor->findings, FINDING_UNKNOWN, SUBJECT,
			     "check the disk with `dmesg`",
			     "the certificates of the control plane could not be read in time");
	}
	buffer_fini(&bytes);
}
