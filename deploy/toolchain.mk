# SPDX-License-Identifier: Apache-2.0
# How kedge is compiled and linked.  Included by the Makefile; `make help` lists the variables for users.
#
# CC, CPPFLAGS, CFLAGS, CXXFLAGS, LDFLAGS and LDLIBS belong to the user.  They follow the project's flags, so they win.
# Run `make clean` after you change one of them, or GRPC_LINK, or upgrade gRPC.

# A newer compiler may warn about more, and that must not stop a user's build.  Only tests treat warnings as errors.
WERROR ?= $(if $(filter quick test test-% soak unit sim fuzz check,$(MAKECMDGOALS)),1,0)
export WERROR

PKGS := libuv libnghttp2 libssl libcrypto libprotobuf-c sqlite3 zlib libzstd yaml-0.1 jansson
# A missing package is not an error here: the target `have-dependencies` names it, and `make deps` installs it.
pkg_config = $(shell pkg-config $(1) 2>/dev/null)
have_archive = $(filter /%,$(shell $(CC) -print-file-name=$(1) 2>/dev/null))

# grpc.pc has the version of gRPC's core: 38 in gRPC 1.61, 42 in 1.65, and 53 in 1.80.  See sync/link/libgrpc.h.
since_grpc = $(shell pkg-config --atleast-version=$(1) grpc 2>/dev/null && echo $(2))
ABSEIL_LOG := $(call since_grpc,42,absl_log_globals absl_log_initialize absl_log_sink_registry)
GRPC_FEATURES := $(call since_grpc,38,MIN_TLS_VERSION) $(if $(ABSEIL_LOG),ABSEIL_LOG) $(call since_grpc,53,MEMORY_PROVIDER)
CXX_OBJ := $(if $(ABSEIL_LOG),$(OUT)/sync/link/abseil_log.o)

# gRPC carries the links between sites.  It is linked statically where the system has all archives, so that a site
# without peers maps and initializes almost none of it.  Sanitizers need the shared library to recognize foreign code.
# grpc.pc names -lre2, but not the Abseil libraries that re2 needs.
GRPC_ARCHIVES := $(sort $(filter -lgrpc -lgpr -laddress_sorting -lre2 -lupb% -lutf8_% -lcares -labsl_%, \
	$(call pkg_config,--libs --static grpc $(ABSEIL_LOG)) $(call pkg_config,--libs --static re2)))
GRPC_DIRECTORY := $(dir $(call have_archive,libgrpc.a))
lacks_archive = $(if $(or $(wildcard $(GRPC_DIRECTORY)$(1)),$(call have_archive,$(1))),,$(1))
MISSING_ARCHIVES := $(strip $(foreach name,libstdc++.a $(GRPC_ARCHIVES:-l%=lib%.a),$(call lacks_archive,$(name))))
GRPC_LINK ?= $(if $(SAN)$(MISSING_ARCHIVES),shared,static)
ifeq ($(GRPC_LINK),static)
GRPC_LIBS := -Wl,-Bstatic -Wl,--start-group $(GRPC_ARCHIVES) -Wl,--end-group -l:libstdc++.a -Wl,-Bdynamic
else
GRPC_LIBS := -lgrpc -lgpr $(if $(ABSEIL_LOG),$(call pkg_config,--libs $(ABSEIL_LOG)) -lstdc++)
endif
LIBS := $(call pkg_config,--libs-only-L grpc) $(GRPC_LIBS) $(call pkg_config,--libs $(PKGS)) \
	-lhttp_parser -lcrypt -lpthread -lm $(LDLIBS)

WARNINGS := -Wall -Wextra -Wshadow -Wswitch-enum -Wstrict-prototypes -Wmissing-prototypes \
	-Wvla -Wformat=2 -Wundef -Wpointer-arith -Wwrite-strings $(if $(filter 1,$(WERROR)),-Werror)
HARDENING := -fstack-protector-strong -fstack-clash-protection -fPIE \
	$(if $(SAN)$(findstring _FORTIFY_SOURCE,$(CPPFLAGS) $(CFLAGS)),,-D_FORTIFY_SOURCE=2) \
	$(if $(filter x86_64%,$(shell $(CC) -dumpmachine 2>/dev/null)),-fcf-protection)
KEDGE_CPPFLAGS := -D_GNU_SOURCE -I. -I$(GEN) $(call pkg_config,--cflags $(PKGS) grpc) $(GRPC_FEATURES:%=-DHAVE_GRPC_%)
KEDGE_CFLAGS := -std=c17 $(if $(DEBUG),-Og -g3,-O2 -g) -ffile-prefix-map=$(CURDIR)=. $(HARDENING) \
	$(if $(SAN),-fsanitize=$(SAN) -fno-omit-frame-pointer -fno-sanitize-recover=all) $(COUNTERS)
KEDGE_LDFLAGS := -pie -Wl,-z,relro,-z,now,-z,pack-relative-relocs -Wl,--as-needed \
	$(if $(SAN),-fsanitize=$(SAN),-static-libgcc -Wl$(comma)--gc-sections)

COMPILE_FLAGS := $(KEDGE_CPPFLAGS) $(KEDGE_CFLAGS) $(WARNINGS) $(CPPFLAGS) $(CFLAGS)
COMPILE := $(CC) $(COMPILE_FLAGS)
COMPILE_QUIETLY := $(CC) $(KEDGE_CPPFLAGS) $(KEDGE_CFLAGS) $(CPPFLAGS) $(CFLAGS)
LINK := $(CC) $(KEDGE_CFLAGS) $(KEDGE_LDFLAGS) $(CFLAGS) $(LDFLAGS)

# CC also compiles the one C++ file, so that a cross build needs no second setting.
$(CXX_OBJ): $(OUT)/%.o: %.cc | have-dependencies
	@mkdir -p $(@D)
	@echo "  CXX   $<"
	@$(CC) $(KEDGE_CPPFLAGS) $(subst =c17,=c++20,$(KEDGE_CFLAGS)) -Wall -Wextra $(CPPFLAGS) $(CXXFLAGS) -MMD -MP -c $< -o $@
$(OUT)/libkedge.a: $(CXX_OBJ)

# Runs before anything is generated or compiled.
.PHONY: have-dependencies
have-dependencies:
	@CC='$(CC)' deploy/deps.sh check
