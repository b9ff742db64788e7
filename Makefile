# SPDX-License-Identifier: Apache-2.0
# kedge: the storage of Kubernetes at the edge.  `make help` lists what there is.
#
# Variants: SAN=address,undefined or SAN=thread builds everything under build/<variant>/, DEBUG=1 under
# build/debug/ as a debugger likes it; FUZZ=1 the fuzz targets under build/fuzz/ with clang, FUZZ=cov the
# same under build/cov/ with coverage.

SHELL := /bin/bash
.DEFAULT_GOAL := all
comma := ,
ifdef FUZZ
CC := clang
SAN := fuzzer-no-link,address,undefined
COVERAGE := $(if $(filter cov,$(FUZZ)),-fprofile-instr-generate -fcoverage-mapping)
endif
VARIANT := $(if $(FUZZ),$(if $(COVERAGE),cov,fuzz),$(if $(SAN),$(subst $(comma),-,$(SAN)),$(if $(DEBUG),debug,release)))
OUT := build/$(VARIANT)
GEN := build/gen

include deploy/toolchain.mk

JOBS := $(shell nproc)
VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)

PROTO := $(wildcard api/proto/*.proto)
GEN_C := $(PROTO:%.proto=$(GEN)/%.pb-c.c)
SRC := $(filter-out shim/main.c,$(wildcard shim/*.c shim/*/*.c api/*.c sync/*.c sync/*/*.c))
OBJ := $(SRC:%.c=$(OUT)/%.o) $(GEN_C:$(GEN)/%.c=$(OUT)/%.o)
HARNESS := $(patsubst %.c,$(OUT)/%.o,$(wildcard tests/harness/*.c))
UNIT := $(patsubst %.c,$(OUT)/%,$(wildcard tests/unit/test_*.c tests/unit/*/test_*.c))
INTEROP := $(OUT)/tests/interop_server
HUB_TESTS := $(OUT)/tests/hub/chain $(OUT)/tests/hub/mirrors $(OUT)/tests/hub/writers
BENCH := $(OUT)/tests/bench/load $(OUT)/tests/bench/machine $(OUT)/tests/bench/sync \
	$(OUT)/tests/bench/links $(OUT)/tests/bench/fleet
ALL_C := $(wildcard shim/*.c shim/*/*.c api/*.c sync/*.c sync/*/*.c tests/unit/*/*.c tests/harness/*.c tests/interop/*.c tests/hub/*.c tests/clock/*.c tests/bench/*.c)
ALL_H := $(wildcard shim/*.h shim/*/*.h api/*.h sync/*.h sync/*/*.h tests/harness/*.h tests/bench/*.h)
# Each has a main(); what they share is in the other files.
DISK_MAIN := power flips faults
DISK_TESTS := $(DISK_MAIN:%=$(OUT)/tests/disk/%)
DISK_C := $(wildcard tests/disk/*.c)
DISK_OBJ := $(patsubst %.c,$(OUT)/%.o,$(filter-out $(DISK_MAIN:%=tests/disk/%.c),$(DISK_C)))
# A file system for tests: a disk of a stated speed, which can hang.
SLOWDISK := $(OUT)/tests/disk/slow/slowdisk
ALL_C += $(DISK_C) tests/disk/slow/slowdisk.c deploy/static.c
ALL_H += $(wildcard tests/disk/*.h)
# The simulated disk: programs that link it have its VFS and its calls of libc.
SIM_DISK := $(patsubst %.c,$(OUT)/%.o,$(wildcard tests/sim/disk*.c))
ALL_C += $(wildcard tests/sim/*.c)
ALL_H += $(wildcard tests/sim/*.h)
# The simulator has ledger and engine with the mistakes of sync/ledger/mistakes.h, each behind a switch.
SIM := $(OUT)/tests/sim/sim
SIM_ENGINE := $(patsubst %.c,$(OUT)/mistakes/%.o,$(wildcard sync/ledger/*.c sync/engine/*.c))
SIM_OBJ := $(patsubst %.c,$(OUT)/%.o,$(wildcard tests/sim/*.c))
# Hubs over an etcd have the mirror, with a simulated etcd below it.
SIM_MIRROR := $(patsubst %.c,$(OUT)/etcd/%.o,$(filter-out sync/mirror/mirrors.c,$(wildcard sync/mirror/*.c)))
# Two boxes have the pair with mistakes, too, and simulated threads, line, loop and witness below it.
SIM_PAIR := $(patsubst %.c,$(OUT)/boxes/%.o,$(filter-out $(patsubst %,shim/pair/%.c,line hello reach wire witness \
	witness_serve exchange box_key),$(wildcard shim/pair/*.c)))
SIM_OBJ += $(patsubst %.c,$(OUT)/%.o,$(wildcard tests/sim/boxes/*.c))
ALL_C += $(wildcard tests/sim/boxes/*.c)
ALL_H += $(wildcard tests/sim/boxes/*.h)
FUZZERS := $(patsubst %.c,$(OUT)/%,$(wildcard tests/fuzz/fuzz_*.c))
ALL_C += $(wildcard tests/fuzz/*.c)
ALL_H += $(wildcard tests/fuzz/*.h)

.PHONY: all help deps run test test-long unit bench test-kube check lint tidy format clean install compile-db
.DELETE_ON_ERROR:

all: $(OUT)/kedge $(if $(SAN)$(DEBUG),,build/kedge)

help:
	@echo "make                     build build/kedge; accepts CC, CPPFLAGS, CFLAGS, LDFLAGS and LDLIBS"
	@echo "make run                 install dependencies, build, and serve on 127.0.0.1:2379"
	@echo "make deps                install the build and test dependencies, or print the command that installs them"
	@echo "make install             install under PREFIX (default /usr/local)"
	@echo "make deb                 build the Debian package"
	@echo "make dist                build a static binary, its SBOM and a container image (ARCH=arm64 cross-compiles)"
	@echo "make DEBUG=1             build build/debug/kedge for a debugger"
	@echo "make test                install dependencies, build, and run the tests that take about 30 minutes"
	@echo "make unit                run only the unit tests (TEST=store/test_txn, SAN=address,undefined or SAN=thread)"
	@echo "make check               run tests/tidy, the formatter and the static analyzer"
	@echo "make test-long           run the tests for hours; tests/long.sh lists the settings"
	@echo "make test-san            run all tests with SAN=thread or SAN=address,undefined"
	@echo "make fuzz                run the fuzz targets for SECONDS=60 each, JOBS at a time"
	@echo "make sim                 simulate sync: SEED=n RUNS=n TOPOLOGY=star|pair|tree|mesh|random|twin|etcd|boxes"
	@echo "make test-kube           test a real Kubernetes control plane on kedge (KUBE=v1.37.2, SHORT=1)"
	@echo "make test-kube-upstream  run the upstream Kubernetes tests on kedge and etcd (ONLY=\"storage crd e2e\")"
	@echo "make test-partition      test an edge cluster and its twin with 300 pods and injected faults (SHORT=1)"
	@echo "make test-migrate        test the migration of a control plane from etcd to kedge and back"
	@echo "make test-pair           test an HA pair with power failures, partitions and full disks (FAULTS=40, SHORT=1)"
	@echo "make test-deploy         test the package, the systemd units and the image in containers; needs root"
	@echo "make test-kind           run demo-kind as a test"
	@echo "make demo                partition an edge cluster from its cloud twin, change both, and resynchronize them"
	@echo "                         (HUB=etcd KILLS=1 uses two hubs on three etcd members and kills them repeatedly)"
	@echo "make demo-pair           show an HA pair with two control planes under power, network and disk failures"
	@echo "make demo-kind           partition and resynchronize two kind clusters (KEEP=1 keeps the clusters)"
	@echo "make bench               benchmark against etcd and kine (QUICK=1 takes 13 minutes, ROWS=put_1x1,get_*"
	@echo "                         selects rows, DISK=\"sync=5ms rate=10M\" simulates a disk of that speed)"
	@echo "make bench-sites         measure resync speed, replication latency and the cost of 1,000 sites on a hub"

deps:
	@deploy/deps.sh

build/kedge: build/release/kedge
	@ln -f $< $@ 2>/dev/null || cp -f $< $@

$(OUT)/kedge: $(OUT)/shim/main.o $(OUT)/libkedge.a
	@echo "  LINK  $@"
	@$(LINK) -Wl,-Map=$@.map -o $@ $^ $(LIBS)

$(OUT)/libkedge.a: $(OBJ)
	@rm -f $@
	@$(AR) rcs $@ $^

# The first time, how many of how many: "  CC    17/447  shim/base/log.c".
OF_ALL := $(if $(wildcard $(OUT)/libkedge.a),,/$(words $(SRC))  )
counted = $(if $(OF_ALL),$(eval DONE += x)$(words $(DONE))$(OF_ALL))
$(OUT)/%.o: %.c | $(GEN_C)
	@mkdir -p $(@D)
	@echo "  CC    $(counted)$<"
	@$(COMPILE) -MMD -MP -c $< -o $@

# Code made by protoc is not ours to warn about.  Its files include each other, so all come first.
$(OUT)/api/proto/%.pb-c.o: $(GEN)/api/proto/%.pb-c.c | $(GEN_C)
	@mkdir -p $(@D)
	@$(COMPILE_QUIETLY) -MMD -MP -c $< -o $@

$(GEN)/%.pb-c.c $(GEN)/%.pb-c.h: %.proto
	@mkdir -p $(GEN)
	@protoc --c_out=$(GEN) $<
$(GEN_C): | have-dependencies

# Rewritten only when it changed, so that a new commit rebuilds one file.
$(GEN)/build_id.h: FORCE
	@mkdir -p $(@D)
	@echo '#define KEDGE_BUILD "$(VERSION)"' | cmp -s - $@ || echo '#define KEDGE_BUILD "$(VERSION)"' > $@
$(OUT)/shim/figures/version.o: $(GEN)/build_id.h

# Texts inside the program: names of Kubernetes' fields, the definition of Site.
TEXTS := $(GEN)/sync/inspect/fields.inc $(GEN)/sync/kube/site.inc
$(GEN)/sync/inspect/fields.inc: sync/inspect/fields.txt
$(GEN)/sync/kube/site.inc: sync/kube/site.json
$(TEXTS): | have-dependencies
	@mkdir -p $(@D)
	@xxd -i < $< > $@
$(OUT)/sync/inspect/fields.o: $(GEN)/sync/inspect/fields.inc
$(OUT)/sync/kube/site_definition.o: $(GEN)/sync/kube/site.inc

# Style and script of the status page.
PAGE_INC := $(GEN)/shim/admin/page_css.inc $(GEN)/shim/admin/page_js.inc
$(GEN)/shim/admin/page_%.inc: shim/admin/page.% | have-dependencies
	@mkdir -p $(@D)
	@xxd -i < $< > $@
$(OUT)/shim/admin/page.o: $(PAGE_INC)

.PHONY: FORCE
FORCE:

$(OUT)/tests/unit/%: $(OUT)/tests/unit/%.o $(HARNESS) $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS) -lcmocka

$(OUT)/tests/bench/sync: $(OUT)/tests/bench/sync.o $(OUT)/tests/unit/sync/engine_rig.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS) -lcmocka

$(OUT)/tests/bench/links: $(OUT)/tests/bench/links.o $(OUT)/tests/unit/sync/link_rig.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS) -lcmocka

$(OUT)/tests/bench/fleet: $(OUT)/tests/bench/fleet.o $(OUT)/tests/bench/fleet_list.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS)

ENGINE_TESTS := $(patsubst %,$(OUT)/tests/unit/sync/test_%,engine engine_models engine_faults engine_begin \
	engine_overlay engine_cover engine_rollback engine_spaces engine_rules engine_reads inspect \
	engine_full inspect_apart inspect_decide inspect_gates)
$(ENGINE_TESTS): $(OUT)/tests/unit/sync/engine_rig.o
$(filter %_inspect %_inspect_apart %_decide %_gates,$(ENGINE_TESTS)): $(OUT)/tests/unit/sync/inspect_rig.o
$(ENGINE_TESTS): %: %.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $(filter %.o,$^) $(OUT)/libkedge.a $(LIBS) -lcmocka

LINK_TESTS := $(OUT)/tests/unit/sync/test_link $(OUT)/tests/unit/sync/test_link_bad
$(LINK_TESTS): $(OUT)/tests/unit/sync/link_rig.o
$(LINK_TESTS): %: %.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $(filter %.o,$^) $(OUT)/libkedge.a $(LIBS) -lcmocka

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
	@$(LINK) -fsanitize=fuzzer -o $@ $^ $(LIBS)

$(HUB_TESTS): %: %.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS)

$(INTEROP): $(OUT)/tests/interop/interop_server.o $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS)

$(OUT)/mistakes/%.o: %.c | $(GEN_C)
	@mkdir -p $(@D)
	@echo "  CC    $< (with mistakes)"
	@$(COMPILE) -DSYNC_MISTAKES -DPARTS_ALONE_MAX=3 -MMD -MP -c $< -o $@

$(OUT)/etcd/%.o: %.c | $(GEN_C)
	@mkdir -p $(@D)
	@echo "  CC    $< (with mistakes, simulated)"
	@$(COMPILE) -DMIRROR_IS_SIMULATED -include tests/sim/etcd_instead.h -MMD -MP -c $< -o $@

$(OUT)/boxes/%.o: %.c | $(GEN_C)
	@mkdir -p $(@D)
	@echo "  CC    $< (with mistakes, simulated)"
	@$(COMPILE) -DPAIR_HAS_MISTAKES -include tests/sim/boxes/instead.h -MMD -MP -c $< -o $@

# These objects come before the library, which then gives none of them.
$(SIM): $(SIM_OBJ) $(SIM_ENGINE) $(SIM_MIRROR) $(SIM_PAIR) $(OUT)/libkedge.a
	@echo "  LINK  $@"
	@$(LINK) -o $@ $^ $(LIBS)

$(DISK_TESTS): $(OUT)/tests/disk/%: $(OUT)/tests/disk/%.o $(DISK_OBJ) $(HARNESS) $(OUT)/libkedge.a
	@$(LINK) -o $@ $^ $(LIBS)

$(SLOWDISK): $(SLOWDISK).o
	@$(LINK) -o $@ $^ $(shell pkg-config --libs fuse3)

include deploy/dist.mk

.SECONDARY:
-include $(shell find build '(' -path build/deb -o -path 'build/sysroot-*' ')' -prune -o -name '*.d' -type f -print 2>/dev/null)

# --- running ----------------------------------------------------------------------------------
# Set-up first, then a second make that sees what was installed.

run:
	@deploy/deps.sh build
	@[ -e build/kedge ] || echo "compiling kedge: a minute or two on two cores, the first time alone"
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@deploy/run.sh build/kedge

test: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all test-programs
	@tests/fuzz/run.sh --build
	@tests/run.sh

# Every test with a sanitized kedge: SAN=thread or SAN=address,undefined; KUBE_TOO=1 adds a control plane.
.PHONY: test-san
test-san: deps
	@$(MAKE) --no-print-directory -j$(JOBS) SAN=$(SAN) all test-programs
	@tests/san.sh "$(SAN)"

test-long: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all test-programs
	@tests/long.sh

.PHONY: test-programs
test-programs: $(UNIT) $(INTEROP) $(HUB_TESTS) $(DISK_TESTS) $(SLOWDISK) $(BENCH) $(SIM)

# Sites, links and disks in one process: make sim SEED=1 RUNS=1000 TOPOLOGY=star; docs/internals/simulator.md.
.PHONY: sim
sim: deps
	@$(MAKE) --no-print-directory -j$(JOBS) $(SIM)
	@$(SIM) --seed $(or $(SEED),1) --runs $(or $(RUNS),1) $(if $(TOPOLOGY),--topology $(TOPOLOGY)) \
		$(if $(MISTAKE),--mistake $(MISTAKE)) $(if $(KEEP),--keep '$(KEEP)') $(if $(TRACE),--trace)

# One fuzz target after the other, or JOBS at a time: make fuzz SECONDS=600 JOBS=2 TARGETS="h2 codec".
.PHONY: fuzz fuzz-programs
fuzz:
	@tests/fuzz/run.sh --build
	@tests/fuzz/run.sh --seconds $(or $(SECONDS),60) --jobs $(JOBS) $(TARGETS)

fuzz-programs: $(FUZZERS)

# For tests/fuzz/planted.sh, which compiles one file in another way.
.PHONY: fuzz-compile fuzz-libraries
fuzz-compile:
	@echo $(COMPILE_QUIETLY)
fuzz-libraries:
	@echo $(KEDGE_LDFLAGS) $(LDFLAGS) $(LIBS)

# All, or those that TEST names: make unit TEST="store/test_txn lock".
unit_file = $(filter %/$(patsubst ./%,%,$(dir $(1)))test_$(patsubst test_%,%,$(notdir $(1))),$(UNIT))
unit_named = $(or $(call unit_file,$(1)),$(error there is no unit test $(1); they stand in tests/unit))
UNIT_WANTED := $(if $(filter unit,$(MAKECMDGOALS)),$(foreach name,$(TEST),$(call unit_named,$(name))))
unit: $(or $(UNIT_WANTED),$(UNIT))
	@tests/run-unit.sh $(OUT) $(UNIT_WANTED)

bench: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all $(BENCH) $(SLOWDISK)
	@tests/bench/run.py

.PHONY: bench-sites
bench-sites: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all $(BENCH)
	@tests/partition/figures.sh
	@tests/partition/many.sh

test-kube: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/kube/all.sh $(if $(SHORT),--short)

# Two control planes part, work, and meet again: as a story, and as a test with 300 pods.
.PHONY: demo test-partition
demo: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/partition/twin.sh $(if $(KILLS),--kills)

test-partition: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/partition/run.sh $(if $(SHORT),--short)

# A pair on two hosts of its own lives through FAULTS, with etcd's clients, then with two control planes.
.PHONY: test-pair
test-pair: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all $(SLOWDISK)
	@tests/pair/matrix.sh $(if $(SHORT),--short,--faults $(or $(FAULTS),40))
	@tests/pair/matrix.sh --restores $(if $(SHORT),--short,--faults $(or $(FAULTS),40))
	@$(if $(SHORT),,tests/pair/matrix.sh --kube --faults $(or $(FAULTS),20))

.PHONY: demo-pair
demo-pair: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all $(SLOWDISK)
	@tests/pair/matrix.sh --story

.PHONY: test-migrate
test-migrate: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/migrate/kube.sh

.PHONY: test-kube-upstream
test-kube-upstream: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/kube/upstream/run.sh $(if $(ONLY),--only "$(ONLY)")

# --- the text keeps the rules -----------------------------------------------------------------

check: tidy lint
	@tests/tidy/lint.sh

tidy:
	@tests/tidy/tidy.sh

lint: compile-db
	@printf '%s\n' $(SRC) shim/main.c | xargs -P 2 -n 8 clang-tidy --quiet -p .

compile-db: $(GEN_C) $(GEN)/build_id.h $(TEXTS) $(PAGE_INC)
	@deploy/compile-db.sh "$(CC)" "$(COMPILE_FLAGS)" $(ALL_C) > compile_commands.json

format:
	@clang-format-19 -i $(ALL_C) $(ALL_H)

PREFIX ?= /usr/local
install: all
	install -D -m 0755 build/kedge $(DESTDIR)$(PREFIX)/bin/kedge

clean:
	rm -rf build compile_commands.json
