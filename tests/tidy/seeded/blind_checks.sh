# blind_checks.py must report exactly the lines that end with "blind".
! kedge conflicts list | grep open # blind
ok "no conflict" eval '! kedge conflicts list --data-dir "$a" 2>&1 | grep open' # blind
! curl "$url/metrics" | # blind
	grep failure
check "no markup" fails grep '<img' <(curl "$url") # blind
kedge conflicts list | grep open && return 1 # blind
[ "$(etcdctl alarm list | grep -c NOSPACE)" = 0 ] # blind
[ -z "$(etcdctl get a)" ] # blind
[ "$(etcdctl get a)" = "" ] # blind
[ "$(etcdctl get a)" != "$before" ] # blind
kedge status -o json | jq -e .paused # blind

omits 'open|held' kedge conflicts list
kedge status -o json | jq -en 'input | .paused'
! grep -E 'panic|fatal' log || exit 1
if ! kedge status | grep healthy; then exit 1; fi
find . ! -name log | sort
