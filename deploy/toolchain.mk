# SPDX-License-Identifier: Apache-2.0
# How kedge is compiled and linked.  Included by the Makefile; `make help` lists the variables for users.
#
# CC, CPPFLAGS, CFLAGS, LDFLAGS and LDLIBS belong to the user.  They come after the project's own flags, so they win.
# Run `make clean` after you change one of them, or GRPC_LINK.

# A newer compiler may warn about more, and that must not stop a user's build.  Only tests treat warnings as errors.
WERROR ?= $(if $(filter quick test test-% unit sim fuzz check,$(MAKECMDGOALS)),1,0)
export WERROR

PKGS := libuv libnghttp2 libssl libcrypto libprotobuf-c sqlite3 zlib libzstd yaml-0.1 jansson
# A missing package is not an error here: the target `have-dependencies` names it, and `make deps` installs it.
pkg_config = $(shell pkg-config $(1) 2>/dev/null)
have_archive = $(filter /%,$(shell $(CC) -print-file-name=$(1) 2>/dev/null))

# gRPC carries the links between sites.  It is linked statically where the system has its archives, so that a site
# without peers maps and initializes almost none of it.  Sanitizers need the shared library to recognize foreign code.
GRPC_LINK ?= $(if $(SAN),shared,$(if $(and $(call have_archive,libgrpc.a),$(call have_archive,libstdc++.a)),static,shared))
ifeq ($(GRPC_LINK),static)
# grpc.pc names -lre2, but not the Abseil libraries that re2 needs.
GRPC_ARCHIVES := $(sort $(filter -lgrpc -lgpr -laddress_sorting -lre2 -lupb% -lutf8_% -lcares -labsl_%, \
	$(call pkg_config,--libs --static grpc) $(call pkg_config,--libs --static re2)))
GRPC_LIBS := -Wl,-Bstatic -Wl,--start-group $(GRPC_ARCHIVES) -Wl,--end-group -l:libstdc++.a -Wl,-Bdynamic
else
GRPC_LIBS := -lgrpc -lgpr
endif
LIBS := $(call pkg_config,--libs-only-L grpc) $(GRPC_LIBS) $(call pkg_config,--libs $(PKGS)) \
	-lhttp_parser -lcrypt -lpthread -lm $(LDLIBS)

WARNINGS := -Wall -Wextra -Wshadow -Wswitch-enum -Wstrict-prototypes -Wmissing-prototypes \
	-Wvla -Wformat=2 -Wundef -Wpointer-arith -Wwrite-strings $(if $(filter 1,$(WERROR)),-Werror)
HARDENING := -fstack-protector-strong -fstack-clash-protection -fPIE \
	$(if $(SAN)$(findstring _FORTIFY_SOURCE,$(CPPFLAGS) $(CFLAGS)),,-D_FORTIFY_SOURCE=2) \
	$(if $(filter x86_64%,$(shell $(CC) -dumpmachine 2>/dev/null)),-fcf-protection)
KEDGE_CPPFLAGS := -D_GNU_SOURCE -I. -I$(GEN) $(call pkg_config,--cflags $(PKGS) grpc)
KEDGE_CFLAGS := -std=c17 $(if $(DEBUG),-Og -g3,-O2 -g) -ffile-prefix-map=$(CURDIR)=. $(HARDENING) \
	$(if $(SAN),-fsanitize=$(SAN) -fno-omit-frame-pointer -fno-sanitize-recover=all) $(COVERAGE)
KEDGE_LDFLAGS := -pie -Wl,-z,relro,-z,now,-z,pack-relative-relocs -Wl,--as-needed \
	$(if $(SAN),-fsanitize=$(SAN),-static-libgcc -Wl$(comma)--gc-sections)

COMPILE_FLAGS := $(KEDGE_CPPFLAGS) $(KEDGE_CFLAGS) $(WARNINGS) $(CPPFLAGS) $(CFLAGS)
COMPILE := $(CC) $(COMPILE_FLAGS)
COMPILE_QUIETLY := $(CC) $(KEDGE_CPPFLAGS) $(KEDGE_CFLAGS) $(CPPFLAGS) $(CFLAGS)
LINK := $(CC) $(KEDGE_CFLAGS) $(KEDGE_LDFLAGS) $(CFLAGS) $(LDFLAGS)

# Runs before anything is generated or compiled.
.PHONY: have-dependencies
have-dependencies:
	@CC='$(CC)' deploy/deps.sh check
