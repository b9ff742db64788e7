#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# page.sh : the status page of a hub and a site in a browser, with all that make test looks at besides.
cd "$(dirname "$0")/../.." || exit 1
deploy/deps.sh browser # If this fails, the test reports that it skips the browser.
exec tests/cli/observe/run.sh --browser
