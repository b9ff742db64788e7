#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# browser.sh URL : the browser that kubelogin opens. It fills in the provider's form as ann.
set -eu
form=$(curl -fsSL -o /dev/null -w '%{url_effective}' "$1")
curl -fsSL -o /dev/null "${form%%\?*}" -d "id=${form##*=}&username=ann&password=ann"
