# SPDX-License-Identifier: Apache-2.0
# Builds the program and libkedge.a.  Included by the Makefile; new source files are found automatically.

VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)

PROTO := $(wildcard api/proto/*.proto)
GEN_C := $(PROTO:%.proto=$(GEN)/%.pb-c.c)
# $(call product,c) lists the product's files with that ending.
product = $(sort $(shell find api shim sync deploy/machine -name '*.$(1)'))
SRC := $(filter-out shim/app/main.c,$(call product,c))
OBJ := $(SRC:%.c=$(OUT)/%.o) $(GEN_C:$(GEN)/%.c=$(OUT)/%.o)

build/kedge: build/release/kedge
	@ln -f $< $@ 2>/dev/null || cp -f $< $@

$(OUT)/kedge: $(OUT)/shim/app/main.o $(OUT)/libkedge.a
	@echo "  LINK  $@"
	@$(LINK) -Wl,-Map=$@.map -o $@ $^ $(LIBS)

$(OUT)/libkedge.a: $(OBJ)
	@rm -f $@
	@$(AR) rcs $@ $^

# The first build shows its progress: "  CC    17/447  shim/base/log.c".
OF_ALL := $(if $(wildcard $(OUT)/libkedge.a),,/$(words $(SRC))  )
counted = $(if $(and $(OF_ALL),$(filter $(SRC),$<)),$(eval DONE += x)$(words $(DONE))$(OF_ALL))
$(OUT)/%.o: %.c | $(GEN_C)
	@mkdir -p $(@D)
	@echo "  CC    $(counted)$<"
	@$(COMPILE) -MMD -MP -c $< -o $@

# Generated code is compiled without warnings.  Its headers include each other, so all are generated first.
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
$(OUT)/shim/metrics/version.o: $(GEN)/build_id.h

# Text files that are embedded in the program.
TEXTS := $(GEN)/sync/core/object/fields.inc $(GEN)/sync/kube/site.inc $(GEN)/sync/fleet/records/placement.inc
TEXTS += $(GEN)/sync/twin/query/health_rules.inc $(GEN)/sync/kube/upgrade.inc
$(GEN)/sync/kube/upgrade.inc: sync/kube/upgrade.json
$(GEN)/sync/twin/query/health_rules.inc: sync/twin/query/health_rules.json
$(GEN)/sync/fleet/records/placement.inc: sync/fleet/records/placement.json
$(GEN)/sync/core/object/fields.inc: sync/core/object/fields.txt
$(GEN)/sync/kube/site.inc: sync/kube/site.json
$(TEXTS): | have-dependencies
	@mkdir -p $(@D)
	@xxd -i < $< > $@
$(OUT)/sync/twin/query/health_rules.o: $(GEN)/sync/twin/query/health_rules.inc
$(OUT)/sync/core/object/fields.o: $(GEN)/sync/core/object/fields.inc
$(OUT)/sync/kube/upgrade_definition.o: $(GEN)/sync/kube/upgrade.inc
$(OUT)/sync/kube/site_definition.o: $(GEN)/sync/kube/site.inc
$(OUT)/sync/fleet/records/placement_definition.o: $(GEN)/sync/fleet/records/placement.inc

# The files that `kedge setup` installs.  The directory is a prerequisite, because a unit may have been removed.
EMBEDDED := $(sort $(wildcard $(addprefix deploy/systemd/kedge*.,service socket timer path target sysusers tmpfiles)))
EMBEDDED += deploy/kedge.yaml deploy/pod-access.yaml deploy/fleet-roles.yaml
EMBEDDED_INC := $(GEN)/shim/app/config/embedded_files.inc
$(EMBEDDED_INC): deploy/embed.sh deploy/systemd $(EMBEDDED) | have-dependencies
	@mkdir -p $(@D)
	@deploy/embed.sh $(EMBEDDED) > $@
$(OUT)/shim/app/config/embedded_files.o: $(EMBEDDED_INC)

# Style and script of the status page.
PAGE_INC := $(GEN)/shim/app/status/page_css.inc $(GEN)/shim/app/status/page_js.inc
$(GEN)/shim/app/status/page_%.inc: shim/app/status/page.% | have-dependencies
	@mkdir -p $(@D)
	@xxd -i < $< > $@
$(OUT)/shim/app/status/page.o: $(PAGE_INC)

.PHONY: FORCE
FORCE:

.SECONDARY:
-include $(shell find $(OUT) -name '*.d' -type f 2>/dev/null)
