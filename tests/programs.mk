# SPDX-License-Identifier: Apache-2.0
# Builds the test programs.  Included by the Makefile; tests/targets.mk runs them.

# All C files, for the formatter and compile_commands.json.
test_files = $(sort $(shell find tests -name '*.$(1)' -not -path 'tests/tidy/*'))
ALL_C = $(call product,c) $(call test_files,c) deploy/static.c
ALL_H = $(call product,h) $(call test_files,h)

HARNESS := $(patsubst %.c,$(OUT)/%.o,$(wildcard tests/lib/*.c))
UNIT := $(patsubst %.c,$(OUT)/%,$(wildcard tests/unit/test_*.c tests/unit/*/test_*.c))
INTEROP := $(OUT)/tests/interop_server
HUB_TESTS := $(OUT)/tests/sync/hub/chain $(OUT)/tests/sync/hub/mirrors $(OUT)/tests/sync/hub/writers
BENCH := $(OUT)/tests/bench/load $(OUT)/tests/bench/machine $(OUT)/tests/bench/sync \
	$(OUT)/tests/bench/links $(OUT)/tests/bench/fleet
# Each of these has a main().  The other files in tests/faults/disk are shared.
DISK_MAIN := power flips faults
DISK_TESTS := $(DISK_MAIN:%=$(OUT)/tests/faults/disk/%)
DISK_C := $(wildcard tests/faults/disk/*.c)
DISK_OBJ := $(patsubst %.c,$(OUT)/%.o,$(filter-out $(DISK_MAIN:%=tests/faults/disk/%.c),$(DISK_C)))
# A FUSE file system that simulates a disk of a given speed, and can hang.
SLOWDISK := $(OUT)/tests/faults/disk/slow/slowdisk
# The simulated disk.  It replaces the SQLite VFS and the file functions of libc in programs that link it.
SIM_DISK := $(patsubst %.c,$(OUT)/%.o,$(wildcard tests/sim/disk*.c))
# The simulator has its own build of the ledger and the engine, in which the mistakes of sync/core/ledger/mistakes.h exist.
SIM := $(OUT)/tests/sim/sim
SIM_ENGINE := $(patsubst %.c,$(OUT)/mistakes/%.o,$(filter sync/core/ledger/% sync/core/engine/%,$(SRC)))
SIM_OBJ := $(patsubst %.c,$(OUT)/%.o,$(wildcard tests/sim/*.c))
# The mirror is built against a simulated etcd.
SIM_MIRROR := $(patsubst %.c,$(OUT)/etcd/%.o,$(filter-out sync/mirror/mirrors.c,$(wildcard sync/mirror/*.c)))
# The pair is built with its mistakes, and against simulated threads, transport, loop and witness.
SIM_PAIR_REPLACED := $(patsubst %,shim/pair/transport/%.c,transport handshake dial frame member_key) \
	$(patsubst %,shim/pair/witness/%.c,witness witness_serve exchange) shim/pair/forward/% \
	shim/pair/repair/files.c
SIM_PAIR := $(patsubst %.c,$(OUT)/pair/%.o,$(filter-out $(SIM_PAIR_REPLACED),$(filter shim/pair/%,$(SRC))))
SIM_OBJ += $(patsubst %.c,$(OUT)/%.o,$(wildcard tests/sim/pair/*.c))
# The fleet simulator has its own build of the controller, in which the mistakes of sync/fleet/mistakes.h exist.
FLEET_SIM := $(OUT)/tests/sim/fleet/sim
FLEET_SIM_OBJ := $(patsubst %.c,$(OUT)/%.o,$(wildcard tests/sim/fleet/*.c) tests/sim/quiet.c) \
	$(patsubst %.c,$(OUT)/fleet/%.o,$(filter-out %/placement_definition.c sync/fleet/service/%,$(wildcard sync/fleet/*.c sync/fleet/*/*.c)))
# kedge with a hook through which a test calls the site's API server.
API_CALLER := $(OUT)/tests/sync/credential/caller
FUZZERS := $(patsubst %.c,$(OUT)/%,$(wildcard tests/fuzz/fuzz_*.c))

.PHONY: unit-programs test-programs
unit-programs: $(UNIT)
test-programs: $(UNIT) $(INTEROP) $(HUB_TESTS) $(DISK_TESTS) $(SLOWDISK) $(BENCH) $(SIM) $(FLEET_SIM) $(API_CALLER)

$(OUT)/tests/unit/%: $(OUT)/tests/unit/%.o $(HARNESS) $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS) -lcmocka

# This test replaces functions of replication, which the harness would link a second time.
$(OUT)/tests/unit/pair/test_catchup_retry: %: %.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS) -lcmocka

$(OUT)/tests/unit/pair/test_catchup_threads: %: %.o $(HARNESS) $(OUT)/libkedge.a
	@$(LINK) -Wl,--wrap=pthread_create -o $@ $^ $(LIBS) -lcmocka

$(API_CALLER): %: %.o $(OUT)/shim/app/main.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS)

$(OUT)/tests/bench/sync: $(OUT)/tests/bench/sync.o $(OUT)/tests/unit/engine/engine_rig.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS) -lcmocka

$(OUT)/tests/bench/links: $(OUT)/tests/bench/links.o $(OUT)/tests/unit/link/link_rig.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS) -lcmocka

$(OUT)/tests/bench/fleet: $(OUT)/tests/bench/fleet.o $(OUT)/tests/bench/fleet_list.o $(OUT)/libkedge.a
	@$(LINK) -Wl,--wrap=channel_sockets_arg -o $@ $^ $(LIBS)

ENGINE_TESTS := $(filter-out %_parts %_values,$(filter $(OUT)/tests/unit/engine/% $(OUT)/tests/unit/inspect/%,$(UNIT)))
$(ENGINE_TESTS): $(OUT)/tests/unit/engine/engine_rig.o
$(filter $(OUT)/tests/unit/inspect/%,$(ENGINE_TESTS)): $(OUT)/tests/unit/inspect/inspect_rig.o
$(ENGINE_TESTS): %: %.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $(filter %.o,$^) $(OUT)/libkedge.a $(LIBS) -lcmocka

LINK_TESTS := $(addprefix $(OUT)/tests/unit/link/,test_link test_link_bad test_link_polls)
$(LINK_TESTS): $(OUT)/tests/unit/link/link_rig.o
$(LINK_TESTS): %: %.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $(filter %.o,$^) $(OUT)/libkedge.a $(LIBS) -lcmocka

# The linker redirects library calls of these tests to failing.c.
FAILING := tests/unit/files/failing
$(filter $(OUT)/tests/unit/files/%,$(UNIT)): %: %.o $(OUT)/$(FAILING).o $(HARNESS) $(OUT)/libkedge.a
	@$(LINK) $$(sed -nE 's/^WRAP\w*\((\w+),.*/-Wl,--wrap=\1/p' $(FAILING).c $(<:$(OUT)/%.o=%.c)) \
		-o $@ $^ $(LIBS) -lcmocka

SIM_BOOKS := $(OUT)/tests/sim/oracle.o $(OUT)/tests/sim/thing.o
$(OUT)/tests/unit/sim/%: $(OUT)/tests/unit/sim/%.o $(SIM_DISK) $(SIM_BOOKS) $(HARNESS) $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS) -lcmocka

LOAD_PARTS := load link wire stats slots watchers leases common
MACHINE_PARTS := machine echo wire stats common
$(OUT)/tests/bench/load: $(LOAD_PARTS:%=$(OUT)/tests/bench/%.o) $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS)

$(OUT)/tests/bench/machine: $(MACHINE_PARTS:%=$(OUT)/tests/bench/%.o) $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS)

FUZZ_HELP := $(patsubst %.c,$(OUT)/%.o,$(filter-out tests/fuzz/fuzz_%,$(wildcard tests/fuzz/*.c)))
$(OUT)/tests/fuzz/fuzz_%: $(OUT)/tests/fuzz/fuzz_%.o $(FUZZ_HELP) $(HARNESS) $(OUT)/libkedge.a
	@echo "  LINK  $@"
	@$(LINK) -fsanitize=fuzzer -o $@ $^ $(LIBS) \
		$$(sed -nE 's/^WRAP\w*\((\w+),.*/-Wl,--wrap=\1/p' tests/fuzz/fuzz_$*.c)

$(HUB_TESTS): %: %.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS)

$(INTEROP): $(OUT)/tests/etcd/interop/interop_server.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS)

$(OUT)/mistakes/%.o: %.c | $(GEN_C)
	@mkdir -p $(@D)
	@echo "  CC    $< (with mistakes)"
	@$(COMPILE) -DSYNC_MISTAKES -DPARTS_ALONE_MAX=3 -MMD -MP -c $< -o $@

$(OUT)/etcd/%.o: %.c | $(GEN_C)
	@mkdir -p $(@D)
	@echo "  CC    $< (with mistakes, simulated)"
	@$(COMPILE) -DMIRROR_IS_SIMULATED -include tests/sim/etcd_instead.h -MMD -MP -c $< -o $@

$(OUT)/pair/%.o: %.c | $(GEN_C)
	@mkdir -p $(@D)
	@echo "  CC    $< (with mistakes, simulated)"
	@$(COMPILE) -DPAIR_HAS_MISTAKES -include tests/sim/pair/instead.h -MMD -MP -c $< -o $@

$(OUT)/fleet/%.o: %.c | $(GEN_C)
	@mkdir -p $(@D)
	@echo "  CC    $< (with mistakes)"
	@$(COMPILE) -DFLEET_MISTAKES -MMD -MP -c $< -o $@

# These objects precede the library, so the linker does not take their counterparts from it.
$(SIM): $(SIM_OBJ) $(SIM_ENGINE) $(SIM_MIRROR) $(SIM_PAIR) $(OUT)/libkedge.a
	@echo "  LINK  $@"
	@$(LINK) -o $@ $^ $(LIBS)

$(FLEET_SIM): $(FLEET_SIM_OBJ) $(SIM_DISK) $(OUT)/libkedge.a
	@echo "  LINK  $@"
	@$(LINK) -o $@ $^ $(LIBS)

$(DISK_TESTS): $(OUT)/tests/faults/disk/%: $(OUT)/tests/faults/disk/%.o $(DISK_OBJ) $(HARNESS) $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS)

$(SLOWDISK): $(SLOWDISK).o
	@$(LINK) -o $@ $^ $(shell pkg-config --libs fuse3)

.PHONY: fuzz-programs
fuzz-programs: $(FUZZERS)

# For tests/tidy/miscompiled.sh.
.PHONY: fuzz-compile
fuzz-compile:
	@echo $(COMPILE_QUIETLY)
