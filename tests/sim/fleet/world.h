/* SPDX-License-Identifier: Apache-2.0 */
/* world.h - the state of one run of the fleet simulator (docs/internals/simulator.md).
 *
 * A run has a process of its own, so there is one global world, and nothing is freed at the end. */
#ifndef TESTS_SIM_FLEET_WORLD_H
#define TESTS_SIM_FLEET_WORLD_H

#include "sync/core/engine/engine.h"
#include "sync/fleet/controller.h"
#include "sync/fleet/held_check.h"
#include "sync/fleet/mistakes.h"
#include "sync/fleet/records/rollout.h"
#include "tests/sim/chance.h"
#include "tests/sim/disk.h"
#include "tests/sim/fleet/jobs.h"
#include "tests/sim/fleet/objects.h"

#define SITES_MAX 4
#define CONTROLLERS 2
#define STEPS 80
#define RELEASES_MAX 256
#define FLEET_MINOR 37
#define DEADLINE_MS 60000
#define SOAK_MS 10000
#define RETRY_MS 5000 /* the longest pause of a controller after a failed request */
#define CLOCK_SKEW_MS 2000 /* of the second controller */

/* A long series of runs must reach each of these at least once. */
#define PATH_TABLE(X) \
	X(RELEASE, "revisions released") \
	X(DELIVERY, "deliveries finished") \
	X(CONTINUED, "deliveries continued in another transaction") \
	X(EARLIER, "deliveries of a stage's last passed revision") \
	X(DOWNLOADED, "new images that were held before their delivery") \
	X(PRUNED, "objects pruned") \
	X(RECREATED, "objects created again") \
	X(REPLACED, "local changes saved and replaced") \
	X(CROSSED, "local changes kept by a sync conflict") \
	X(APPROVAL, "approvals") \
	X(REMOVAL, "removals from a site") \
	X(HALTED, "statuses of a halted rollout") \
	X(BLOCKED, "statuses with a blocked site") \
	X(CLAIMED, "statuses with two claims on an object") \
	X(CONFLICT, "transactions that lost a race") \
	X(UNKNOWN, "transactions with a lost answer") \
	X(FULL, "transactions refused by a full hub") \
	X(CRASH, "controller crashes") \
	X(HELD, "held changes approved at a site") \
	X(HELD_DELIVERY, "deliveries confirmed while changes were held") \
	X(IN_WINDOW, "deliveries in a window") \
	X(URGENT, "deliveries outside a window after approve --now") \
	X(SKIP, "stages that were told to skip absent sites") \
	X(RELAPSED, "failures of a site that had been ready") \
	X(ROLLBACK, "rollbacks") \
	X(ROLLBACK_BESIDE_HOLD, "rollbacks at a site that held changes") \
	X(EXPECTED, "rollbacks that had to happen") \
	X(RETRY, "rejected releases that a reset tried again") \
	X(JOB, "Jobs and hooks that ran") \
	X(REPLAY, "deliveries of a missed hook") \
	X(REPLAY_UNDONE, "rollbacks on the way to a missed hook") \
	X(HUB_RESTORE, "restores of the hub") \
	X(HUB_HOLD, "rollouts that a restore put on hold") \
	X(REPEATED, "sites whose lost release was repeated") \
	X(DECIDED, "sites that a decision took off a lost release") \
	X(SITE_RESTORE, "restores of a site")

enum path {
#define PATH_NUMBER(name, text) PATH_##name,
	PATH_TABLE(PATH_NUMBER)
#undef PATH_NUMBER
		PATH_COUNT
};

struct run_plan {
	uint64_t seed;
	enum fleet_mistake_number sought; /* that the run aims at, or FLEET_MISTAKE_COUNT */
	bool skips[STEPS];
	bool skips_convergence;
	bool is_traced;
};

struct run_result { /* shared with the parent process */
	uint64_t paths[PATH_COUNT];
	int step;
	char invariant[16]; /* "": the run has passed */
	char text[1024];
};

/* --- servers and links ------------------------------------------------------------------------ */

struct fifo {
	void **items;
	size_t first, count;
};

/* One end of a link: a site's engine, or the engine of its twin. */
struct link_end {
	struct server *server;
	struct sim_site *site;
	char prefix[32]; /* of its keys */
	char records[32];
	char watermark[32];
	struct stamper *stamper;
	struct engine *engine;
	struct engine_peer *peer;
	struct held_check held_check;
	struct fifo ops;    /* for the store */
	struct fifo outbox; /* messages in transit */
};

struct server {
	struct sim_disk *disk, *backup;
	int64_t backup_head;
	uint64_t disk_id;
	struct store *store;
	struct store_reader *reader;
	struct stampers *stampers;
	struct link_end *ends[SITES_MAX];
	size_t end_count;
	int64_t announced; /* the head that the engines know */
};

struct sim_site {
	int index;
	const char *name;
	struct server server;
	struct link_end edge, twin;
	const struct gates *gates;
	bool is_cut;
	bool is_stalled; /* Messages wait, and the hub does not notice. */
	bool is_connected;
	bool is_manager_down;
	bool do_pods_fail;     /* Their replacement reports a failure. */
	int minor;	       /* of its Kubernetes */
	int64_t pods_ready_ms; /* Until then, a Pod of each main workload is being replaced. */
	bool checks_late;      /* Its kedge skips most of its checks for held changes. */
	int64_t reconciled;    /* the head at which the controller manager had nothing to do */
};

/* --- what the operator has declared ----------------------------------------------------------- */

enum selector { SELECT_ALL, SELECT_SHOPS, SELECT_NOTHING };

struct placement_model {
	bool exists, is_invalid, is_paused, replaces_existing, has_images, rolls_back;
	bool has_stages; /* "canary" and "rest" */
	bool soaks;	 /* the canary */
	bool is_manual;	 /* the rest */
	enum selector selector;
	int max_concurrent, max_failed, min_ready_percent;
};

enum window_kind { ALWAYS, DAILY, NEVER, MISSPELLED };

struct window_model {
	enum window_kind kind;
	int start; /* in minutes after midnight UTC */
	int minutes;
};

struct site_model {
	struct window_model window;
	bool is_shop, is_canary;
	int city; /* a value of the site */
	bool is_away;
	int64_t held;
};

struct release {
	char name[REVISION_NAME_BYTES];
	int64_t sequence;
};

/* The part of the simulator's knowledge that a restore of the hub sets back. */
struct hub_model {
	struct placement_model placements[PLACEMENTS];
	struct site_model sites[SITES_MAX];
	char approved_removals[PLACEMENTS][REVISION_NAME_BYTES];
	bool is_stage_approved[PLACEMENTS];
	int64_t decided_ms[PLACEMENTS];		  /* by `kedge fleet recover` */
	int64_t first_decided_ms[PLACEMENTS];	  /* the same, without mere repetitions */
	int64_t held_sequence[PLACEMENTS];	  /* the last release that needs that decision */
	int64_t values_ms[SITES_MAX][PLACEMENTS]; /* of the last delivery that changed values */
	int64_t released_ms[PLACEMENTS];
	/* Each twin's receipt at the last release, if the site had answered it by then. */
	struct receipt answered_at_release[SITES_MAX][PLACEMENTS];
	int release[PLACEMENTS];	   /* the number of the current one */
	int passed_release[PLACEMENTS][3]; /* by stage_slot() */
	int64_t passed_ms[PLACEMENTS][3];  /* likewise */
	bool skips_away[PLACEMENTS][3];	   /* likewise */
	char urgent[PLACEMENTS][REVISION_NAME_BYTES];
	struct release releases[PLACEMENTS][RELEASES_MAX]; /* by their numbers */
	int helm_version; /* the last one whose upgrade has finished */
	int helm_phase;	  /* of the next upgrade */
};

/* --- controllers ------------------------------------------------------------------------------ */

struct sim_controller {
	const char *name;
	struct fleet_store store;
	struct clock clock;
	struct fleet_controller *controller; /* NULL: it is not running */
	int64_t skew_ms;
	size_t watched; /* how much of the world's list of changes it has received */
	bool is_lagging;
	bool has_gap;
	bool is_stepping;
	bool has_crashed;
	/* It has been told of all changes, and nothing has disturbed its present step. */
	bool is_informed;
	json_t *reads; /* the mod revision that it last read, by key */
};

struct world {
	const struct run_plan *plan;
	struct run_result *result;
	struct chance chance;
	struct clock clock;
	int64_t now_ms;
	struct rules *rules;
	struct server hub;
	struct sim_site sites[SITES_MAX];
	int site_count;
	struct sim_controller controllers[CONTROLLERS];
	struct hub_model model, backup_model;
	struct fifo changes; /* keys written at the hub */
	size_t txn_objects_max;
	bool has_faults; /* of requests to the hub */
	bool is_hub_full;
	bool has_kubelets;	 /* Only then do Placements have spec.images. */
	bool is_unattended;	 /* Only then are there windows, rollbacks and relapses. */
	bool has_helm;		 /* Only Helm changes the first Placement's objects. */
	bool restores_hold;	 /* Otherwise they stand for those of an etcd, without --hold. */
	bool has_rare_histories; /* that single steps almost never produce */
	bool is_loss_unnoticed;	 /* Nobody repeats the upgrades that a restore has lost. */
	int64_t last_fault_ms;	 /* when a request last failed or was disturbed */
	int64_t changed_ms;	 /* when the operator last changed an object of the fleet */
	int uids;
};

extern struct world world;

#define EACH_SITE(site) \
	for (struct sim_site *site = world.sites; site < world.sites + world.site_count; site++)

static inline bool one_in(unsigned n)
{
	return chance_one_in(&world.chance, n);
}

static inline int below(int n)
{
	return (int)chance_below(&world.chance, (unsigned)n);
}

static inline struct sim_site *some_site(void)
{
	return &world.sites[below(world.site_count)];
}

static inline void count_path(enum path path)
{
	world.result->paths[path]++;
}

/* Returns only if the run has passed. */
void world_run(const struct run_plan *plan, struct run_result *result);
/* Lets time pass, and gives links, sites and controllers one turn. */
void world_tick(int64_t ms);
/* Lets time pass without failed requests, at least until the expected rollbacks have begun. */
void world_pass_calmly(int ticks);
void world_fail(const char *invariant, const char *format, ...)
	__attribute__((format(printf, 2, 3), noreturn));
void world_trace(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
