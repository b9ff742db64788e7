#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# embed.sh FILE... : prints the rows of the table in shim/app/config/embedded_files.c.
set -eu
for file; do
	echo "{\"${file##*/}\", (const char *)(const unsigned char[]){"
	xxd -i <"$file"
	echo ", 0}},"
done
