# SPDX-License-Identifier: Apache-2.0
# Judges the observations of hub_view.sh. If the Kubernetes API has failed at the shop's address for three minutes, or a
# failover would have failed for that long, the hub must name a cause or show the site as disconnected.
BEGIN {
	limit_s = 180
	cause["down"] = "Kedge(KubernetesDown|KubernetesUsesOtherStore|ServerDown|VirtualIpBroken|PairWaits)"
	cause["no-failover"] = cause["down"] "|Kedge(FailoverBroken|PairAlone)"
}
$2 == "works" { is_set_up = 1 }
$2 != state || $3 == "no-hub" { state = $2; since = $1 }
is_set_up && state != "works" && $1 - since >= limit_s {
	judged++
	if ($3 != "disconnected" && $0 !~ cause[state] && !missed++)
		print "the hub names no cause after " $1 - since " s: " $0
}
END {
	print judged + 0 " of " NR " observations showed a fault that was three minutes old"
	exit missed > 0
}
