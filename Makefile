# SPDX-License-Identifier: Apache-2.0
# kedge, the datastore for Kubernetes at the edge.  `make help` lists the targets.
#
# Each variant has its own directory in build/:
#   SAN=address,undefined or SAN=thread   with sanitizers
#   DEBUG=1                               for a debugger
#   COVERAGE=1                            unoptimized, with clang's branch counters, for `make coverage`
#   FUZZ=1 or FUZZ=cov                    the fuzz targets, built with clang; `cov` adds coverage

SHELL := /bin/bash
.DEFAULT_GOAL := all
comma := ,
ifdef FUZZ
CC := clang
SAN := fuzzer-no-link,address,undefined
COUNTERS := $(if $(filter cov,$(FUZZ)),-fprofile-instr-generate -fcoverage-mapping)
VARIANT := $(if $(COUNTERS),cov,fuzz)
else ifdef COVERAGE
CC := clang
# With %c and relocation, the counters are in a mapped file, so they survive SIGKILL.  The path is compiled in, because
# some tests clear the environment.
COUNTERS := -O0 -g0 -U_FORTIFY_SOURCE -fprofile-instr-generate=$(CURDIR)/build/coverage/profiles/%m%c.profraw \
	-fcoverage-mapping -fprofile-update=atomic -mllvm -runtime-counter-relocation -Qunused-arguments
VARIANT := coverage
else
VARIANT := $(if $(SAN),$(subst $(comma),-,$(SAN)),$(if $(DEBUG),debug,release))
endif
OUT := build/$(VARIANT)
GEN := build/gen
JOBS := $(shell nproc)

include deploy/toolchain.mk # the compiler, its flags and the libraries
include deploy/build.mk     # the program
include deploy/dist.mk      # packages and images
-include tests/programs.mk  # the test programs
-include tests/targets.mk   # tests, benchmarks, demos and linters

.PHONY: all help deps run install clean
.DELETE_ON_ERROR:

all: $(OUT)/kedge $(if $(SAN)$(DEBUG)$(COVERAGE),,build/kedge)

help:
	@cat deploy/make-help.txt

deps:
	@deploy/deps.sh

# A second make builds the program, because only a new make finds the libraries that were just installed.
run:
	@deploy/deps.sh build
	@[ -e build/kedge ] || echo "compiling kedge; the first build takes about two minutes on two cores"
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@deploy/run.sh build/kedge

PREFIX ?= /usr/local
install: all
	install -D -m 0755 build/kedge $(DESTDIR)$(PREFIX)/bin/kedge

clean:
	rm -rf build compile_commands.json
