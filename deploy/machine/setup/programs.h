/* SPDX-License-Identifier: Apache-2.0 */
/* programs.h - runs other kedge commands and systemctl for `kedge setup`.
 *
 * Threads and errors: see setup.h.  A program prints its own errors. */
#ifndef DEPLOY_MACHINE_SETUP_PROGRAMS_H
#define DEPLOY_MACHINE_SETUP_PROGRAMS_H

#include "deploy/machine/setup/setup.h"

#define STEP_WORDS_MAX 8

/* Runs a program of the system, except in a dry run.  `words` ends with NULL. */
bool tool_run(const struct setup *setup, const char *const *words);

/* An error of a command whose own advice does not fit a set-up. */
struct step_error {
	const char *part;
	const char *replacement;
};

/* A kedge command that acts on the installed service. */
struct kedge_step {
	const char *words[STEP_WORDS_MAX];
	const char *passed_flags[3]; /* added with their values if `kedge setup` was given them */
	struct bytes input;	     /* Tokens go here, because all users can see arguments. */
	bool hides_errors;
	const char *default_timeout; /* for kedge_step_await() without --timeout; may be NULL */
	const struct step_error *reworded; /* or NULL */
};

/* Returns the command's JSON output, which the caller releases, or NULL if the command failed. */
json_t *kedge_step_output(const struct setup *setup, const struct kedge_step *step);
bool kedge_step_run(const struct setup *setup, const struct kedge_step *step);

enum progress { PROGRESS_NONE, PROGRESS_UNDER_WAY, PROGRESS_DONE };

/* Repeats a command until `judge` accepts its output, which is NULL after a failure.  Returns false
 * without a message when there has been no progress for the time of --timeout. */
bool kedge_step_await(const struct setup *setup, const struct kedge_step *step,
		      enum progress (*judge)(const json_t *output));

/* Returns "masked" or "not installed" if an optional unit cannot be enabled, or else NULL. */
const char *unit_obstacle(const char *unit);
bool unit_is_active(const struct setup *setup, const char *unit);
/* Call this before a change that a unit reads only at its start.  The note outlives an interrupted
 * run, but not a reboot, which restarts the unit anyway. */
bool unit_note_change(struct setup *setup, const char *unit);
bool unit_enable(struct setup *setup, const char *unit);
/* Restarts the unit, or the running ones that match a pattern, if a change was noted. */
bool unit_refresh(struct setup *setup, const char *unit);
/* Enables the unit, and restarts it if it is not running or a change was noted. */
bool unit_bring_up(struct setup *setup, const char *unit);
/* Stops and disables the unit if a change was noted. */
bool unit_retire(struct setup *setup, const char *unit);
/* Makes systemd read its unit files again. */
bool units_reload(const struct setup *setup);

#endif
