#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# package.sh : writes the chart's archive to standard output. It needs no Helm, and one commit gives the same bytes.
set -euo pipefail
cd "$(dirname "$0")"
git ls-files -z kedge-hub |
	tar --null -T - --mtime="@$(git log -1 --format=%ct)" --owner=0 --group=0 --numeric-owner --mode=644 -c | gzip -n
