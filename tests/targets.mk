# SPDX-License-Identifier: Apache-2.0
# The targets that run tests, benchmarks, demos and linters.  Included by the Makefile; see docs/internals/testing.md.

.PHONY: test test-long quick unit bench test-kube check lint tidy format compile-db

test: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all test-programs
	@tests/run.sh

# The checks for the edit loop.  BASE names the commit from which files count as changed.
quick:
	@$(MAKE) --no-print-directory -j$(JOBS) all $(UNIT) $(SIM)
	@tests/quick.sh

# Every test with a sanitized kedge: SAN=thread or SAN=address,undefined; KUBE_TOO=1 adds a control plane.
.PHONY: test-san
test-san: deps
	@$(MAKE) --no-print-directory -j$(JOBS) SAN=$(SAN) all test-programs
	@tests/san.sh "$(SAN)"

ifeq ($(SAN),thread)
$(OUT)/kedge: $(OUT)/tests/san_calls.o
endif

# The branch coverage of the tests: make coverage TEST_PARTS="unit simulator".
.PHONY: coverage
coverage: deps
	@$(MAKE) --no-print-directory -j$(JOBS) COVERAGE=1 all test-programs
	@tests/coverage/run.sh

# The thread sanitizer on the store, the pair and the mirror.
.PHONY: test-threads
test-threads:
	@$(MAKE) --no-print-directory -j$(JOBS) SAN=thread thread-programs
	@tests/threads.sh

THREAD_UNIT := $(filter $(addprefix $(OUT)/tests/unit/,store/% pair/% mirror/test_pipeline mirror/test_key_layout),$(UNIT))
.PHONY: thread-programs
thread-programs: $(THREAD_UNIT) $(OUT)/tests/sync/hub/mirrors

test-long: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all test-programs
	@tests/long.sh

.PHONY: test-libraries
test-libraries: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/libraries/run.sh

# The release gate, or one group of it: make test-release GROUP=data.
.PHONY: test-release
test-release: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all test-programs
	@tests/run.sh gate

# The remaining tests, for a given time: make soak MINUTES=120.
.PHONY: soak
soak: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all test-programs
	@tests/run.sh soak

# Runs the simulator: make sim SEED=1 RUNS=1000 TOPOLOGY=machines; docs/internals/simulator.md.
.PHONY: sim
sim: deps
	@$(MAKE) --no-print-directory -j$(JOBS) $(SIM)
	@$(SIM) --seed $(or $(SEED),1) --runs $(or $(RUNS),1) $(if $(TOPOLOGY),--topology $(TOPOLOGY)) \
		$(if $(MISTAKE),--mistake $(MISTAKE)) $(if $(KEEP),--keep '$(KEEP)') $(if $(TRACE),--trace) \
		$(if $(SLOW_LINKS),--slow-links) $(if $(BASIC_EDITS),--basic-edits)

# Runs the fuzz targets, JOBS at a time: make fuzz SECONDS=600 JOBS=2 TARGETS="h2 codec".
.PHONY: fuzz
fuzz:
	@tests/fuzz/run.sh --build
	@tests/fuzz/run.sh --seconds $(or $(SECONDS),60) --jobs $(JOBS) $(TARGETS)

# Runs all unit tests, or those that TEST names: make unit TEST="store/test_txn lock".  A name that ends in a slash
# selects a directory.  EXCEPT names tests to leave out.
unit_pattern = $(if $(notdir $(1)),%/$(patsubst ./%,%,$(dir $(1)))test_$(patsubst test_%,%,$(notdir $(1))),$(OUT)/tests/unit/$(1)%)
unit_file = $(filter $(call unit_pattern,$(1)),$(UNIT))
unit_named = $(or $(call unit_file,$(1)),$(error there is no unit test $(1); see tests/unit))
units = $(if $(filter unit,$(MAKECMDGOALS)),$(foreach name,$(1),$(call unit_named,$(name))))
UNIT_WANTED := $(filter-out $(call units,$(EXCEPT)),$(or $(call units,$(TEST)),$(sort $(UNIT))))
unit: $(UNIT_WANTED)
	@tests/run-unit.sh $(OUT) $(UNIT_WANTED)

bench: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all $(BENCH) $(SLOWDISK)
	@tests/bench/run.py

.PHONY: bench-sites
bench-sites: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all $(BENCH)
	@tests/sync/partition/figures.sh
	@tests/sync/partition/many.sh

.PHONY: bench-fleet
bench-fleet: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all $(OUT)/tests/bench/fleet
	@tests/bench/delivery.py $(SITES)

test-kube: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/kube/all.sh $(if $(SHORT),--short)

# Two control planes are partitioned, changed and resynchronized: as a demo, and as a test with 300 pods.
.PHONY: demo test-partition
demo: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/sync/partition/twin.sh $(if $(KILLS),--kills)

test-partition: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/sync/partition/run.sh $(if $(SHORT),--short)

# A real kube-controller-manager runs at a site during FAULTS restores, resyncs and other faults, and must destroy nothing.
.PHONY: test-controllers
test-controllers: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@python3 -B tests/sync/controllers/run.py build/kedge $(if $(SHORT),--short) $(if $(FAULTS),--faults $(FAULTS)) \
		$(if $(SEED),--seed $(SEED))

# A fleet delivers Placements to real control planes.
.PHONY: demo-fleet test-fleet
demo-fleet: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/fleet/demo.sh

test-fleet: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/run.sh $(if $(SHORT),fleet-short,fleet)

# A pair on two simulated hosts survives FAULTS faults, first with etcd clients and then with two control planes.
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
	@tests/cli/migrate/kube.sh

.PHONY: test-k3s
test-k3s: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/kube/k3s/run.sh $(ONLY)

.PHONY: test-shop
test-shop:
	@tests/shop/run.sh $(ONLY)

.PHONY: test-kube-upstream
test-kube-upstream: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/kube/upstream/run.sh $(if $(ONLY),--only "$(ONLY)")

# --- linters ---------------------------------------------------------------------------------

check: tidy
	@ANALYZER=1 tests/tidy/lint.sh

tidy:
	@tests/tidy/tidy.sh

# The static analyzer on all .c files of the product, including the older ones.
lint: compile-db
	@printf '%s\n' $(SRC) shim/app/main.c | xargs -P 2 -n 8 clang-tidy --quiet -p .

compile-db: $(GEN_C) $(GEN)/build_id.h $(TEXTS) $(PAGE_INC) $(EMBEDDED_INC)
	@deploy/compile-db.sh "$(CC)" "$(COMPILE_FLAGS)" $(ALL_C) > compile_commands.json

format:
	@clang-format-19 -i $(ALL_C) $(ALL_H)
