# SPDX-License-Identifier: Apache-2.0
# Reads lines "MACHINE CHECKPOINT". A machine has the turn from its snapshot until its report, even without power.
# Fails if both machines had the turn at once, or if neither ever had it.
$2 ~ /^(snapshot|arm|install|verify|revert)-/ {
	if (holder != "" && holder != $1) {
		print $1 " reached " $2 " during the turn of " holder
		overlaps++
	}
	holder = $1
	seen++
}
$1 == holder && $2 == "report-begin" { holder = "" }
END { exit overlaps || !seen }
