# SPDX-License-Identifier: Apache-2.0
# Judges the observations of hub_view.sh. If the Kubernetes API has failed at the shop's address for three minutes, or a
# failover would have failed for that long, the hub must name a cause or show the site as disconnected. If the client of
# the application has had no answer for four minutes, the hub must show any problem or the site as disconnected.
BEGIN {
	limit_s = 180
	client_limit_s = 240
	cause["down"] = "Kedge(KubernetesDown|KubernetesUsesOtherStore|ServerDown|VirtualIpBroken|PairWaits)"
	cause["no-failover"] = cause["down"] "|Kedge(FailoverBroken|PairAlone)"
}
$3 == "works" { is_set_up = 1 }
$3 != state || $4 == "no-hub" { state = $3; since = $1 }
is_set_up && state != "works" && $1 - since >= limit_s {
	judged++
	if ($4 != "disconnected" && $0 !~ cause[state] && !missed++)
		print "the hub names no cause after " $1 - since " s: " $0
}
$2 != "no-answer" || $4 == "no-hub" { answered = $1 }
$1 - answered >= client_limit_s {
	unanswered++
	if ($4 != "disconnected" && NF == 4 && !missed++)
		print "the hub shows no problem after " $1 - answered " s without an answer: " $0
}
END {
	print "of " NR " observations, " judged + 0 " showed a fault that was three minutes old, and " unanswered + 0 \
		" an application that had not answered for four"
	exit missed > 0
}
