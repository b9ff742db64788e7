# SPDX-License-Identifier: Apache-2.0
# What is given to others: `make dist`, `make deb`.  Included by the Makefile.

.PHONY: dist deb pages test-deploy kind demo-kind test-kind

DIST_ARCH := $(or $(ARCH),amd64 arm64)
DIST_VERSION := $(shell sed -n 's/^.define KEDGE_VERSION "\(.*\)"/\1/p' shim/base/version.h)
# As LIBS, everything from archives; Debian's archive of libuv has a name of its own.
STATIC_LIBS = -Wl,--start-group $(filter-out -Wl$(comma)-B% -Wl$(comma)--start-group -Wl$(comma)--end-group, \
	$(LIBS:-luv=-luv_a)) -Wl,--end-group -ldl
# The linker warns of functions that load modules: deploy/static.c sees to it that they do not.
STATIC_WARNINGS := in statically linked applications requires|: in function

# The release files, in build/dist.
dist:
	@deploy/dist.sh $(DIST_VERSION) $(DIST_ARCH)

$(OUT)/kedge-static: $(OUT)/shim/app/main.o $(OUT)/deploy/static.o $(OUT)/libkedge.a
	@echo "  LINK  $@"
	@$(filter-out -pie,$(LINK)) -static-pie -Wl,-Map=$@.map -o $@ $^ $(STATIC_LIBS) \
		2> >(grep -vE '$(STATIC_WARNINGS)' >&2)

# The Debian package, in build/deb.
deb:
	@deploy/deb.sh $(DIST_VERSION)

pages: build/kedge
	@deploy/man/pages.py build/kedge build/pages

# Needs root, an engine for containers and Debian's archive; says what it must skip.
test-deploy: deps
	@$(MAKE) --no-print-directory -j$(JOBS) all
	@tests/deploy/run.sh

# A kind cluster on kedge: make kind CLUSTER=cloud ROLE=hub.  A node lacks this system's libraries.
kind:
	@deploy/deps.sh build
	@$(MAKE) --no-print-directory -j$(JOBS) $(OUT)/kedge-static
	@deploy/kind/create.sh $(OUT)/kedge-static '$(or $(CLUSTER),berlin)' '$(or $(ROLE),site)' $(KIND_FLAGS)

# Two Kubernetes clusters in containers, on kedge: the test tells its story, so the demonstration is the test.
demo-kind: deps
	@tests/kube/kind/run.sh $(if $(KEEP),--keep)

# The test of the Helm chart needs the release files.
test-kind: deps
	@tests/kube/kind/run.sh
	@deploy/dist.sh $(DIST_VERSION) $$(dpkg --print-architecture)
	@tests/kube/kind/chart/run.sh build/dist/$(DIST_VERSION)
