/* SPDX-License-Identifier: Apache-2.0 */
/* restores.h - the simulated pair's faults that put back, delete or copy whole disks. */
#ifndef TESTS_SIM_PAIR_RESTORES_H
#define TESTS_SIM_PAIR_RESTORES_H

#include "tests/sim/pair/boxes.h"

void restores_begin(struct boxes *world); /* takes the first images */
void restores_end(struct boxes *world);

/* Marks the writes that the disk holds: in its log, as a value or in its journal. */
void restores_read_disk(struct boxes *world, struct sim_disk *disk, bool holds[BOXES_WRITES_MAX]);

void restores_take_image(struct boxes *world, unsigned whose); /* a member, or 2: the witness */
void restores_expect_divergence(struct boxes *world);
void restores_put_back(struct member *member, struct sim_disk *image, bool is_new_disk);
void restores_restore_member(struct member *member);
void restores_restore_witness(struct boxes *world);
void restores_delete_database(struct member *member);
void restores_move_both(struct boxes *world);
void restores_boot_clone(struct member *member);

void restores_call_operator(struct boxes *world);
/* These begin and end with a pair that is in sync. */
void restores_check_failover(struct boxes *world);
void restores_check_descendant(struct boxes *world);
void restores_check_last_commit(struct boxes *world);

#endif
