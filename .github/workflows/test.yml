# SPDX-License-Identifier: Apache-2.0
# Runs .ci/run for each change, and the soak every night. See docs/internals/testing.md.
name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 330
    # The tests need Debian, root, namespaces, FUSE and loop devices.
    container:
      image: debian:12
      options: --privileged --init
    env:
      KEDGE_CACHE: /var/cache/kedge/programs
      GOCACHE: /var/cache/kedge/go-build
      GOMODCACHE: /var/cache/kedge/go-modules
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make zstd
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The upgrade tests build earlier releases.
          persist-credentials: false
      - run: git config --system --add safe.directory '*'
      - uses: actions/cache@v4
        with:
          path: /var/cache/kedge
          key: kedge-${{ hashFiles('tests/**/go.sum', 'tests/upgrade/build.sh') }}
          restore-keys: kedge-

      - if: github.event_name != 'schedule'
        run: .ci/run

      # The job does not commit its table. The cache carries it to the next night, which starts with other parts.
      - if: github.event_name == 'schedule'
        id: table
        run: echo "key=soak-$(git hash-object tests/soak.txt)" >>"$GITHUB_OUTPUT"
      - if: github.event_name == 'schedule'
        uses: actions/cache/restore@v4
        with:
          path: tests/soak.txt
          key: ${{ steps.table.outputs.key }}-${{ github.run_id }}
          restore-keys: ${{ steps.table.outputs.key }}-
      - if: github.event_name == 'schedule'
        run: make soak MINUTES=300
      - if: always() && github.event_name == 'schedule'
        uses: actions/cache/save@v4
        with:
          path: tests/soak.txt
          key: ${{ steps.table.outputs.key }}-${{ github.run_id }}

      - if: failure() || github.event_name == 'schedule'
        uses: actions/upload-artifact@v4
        with:
          name: results
          path: |
            build/*-logs
            tests/soak.txt
