/* SPDX-License-Identifier: Apache-2.0 */
/* health_problems.h - the problems that follow from the figures of a server.  A server, its hub
 * and the doctor all judge figures with these functions.  Threads: any. */
#ifndef SHIM_OUTPUT_HEALTH_PROBLEMS_H
#define SHIM_OUTPUT_HEALTH_PROBLEMS_H

#include "shim/base/health.h"
#include "shim/output/problems.h"

/* Leaves out the certificates of the control plane. */
void health_problems_add(struct problems *problems, const struct health *health, int64_t now_s);
/* For both functions, a total of 0 means that it is not known. */
void health_problems_add_disk(struct problems *problems, int64_t free_bytes, int64_t bytes);
void health_problems_add_inodes(struct problems *problems, int64_t free_inodes, int64_t inodes);
/* The problem of a control plane certificate that expires in `left_s`, without its cause. */
struct problem health_problem_of_control_plane(int64_t left_s, const char *remedy);

#endif
