#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# light_writes.sh [KEDGE] : which acknowledged writes a kill loses with --light-writes. Each write is the last one before
# its kill, because a later commit would also write the deferred ones.
# shellcheck disable=SC2317 # ok calls some functions
set -u
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

holds() { jq -en "input | $1" >/dev/null; }
b64() { printf %s "$1" | base64 -w0; }
ask() { curl -s -m 10 "$url/v3/$1" -d "$2"; } # PATH JSON
write() { ask kv/put "{\"key\":\"$(b64 "$1")\",\"value\":\"$(b64 "$2")\",\"lease\":${3:-0}}" | grep '"revision"' >/dev/null; }
value() { ask kv/range "{\"key\":\"$(b64 "$1")\"}" | jq -ern 'input | select(.header) | .kvs[0].value // "" | @base64d'; }
restart() { # The first write after a start is always committed, so this function makes that write.
	start "$work/data" --light-writes "${flags[@]}" && write /first x
}
crash() {
	{ kill -9 "$pid" && wait "$pid"; } 2>/dev/null
	restart || die "the server does not start after a kill"
}
survives() { write "$@" && crash && [ "$(value "$1")" = "$2" ]; } # KEY VALUE [LEASE]
is_lost() { local found && write "$@" && crash && found=$(value "$1") && [ "$found" != "$2" ]; }
is_unavailable() { ask kv/put "{\"key\":\"$(b64 "$1")\",\"value\":\"$(b64 "$2")\"}" | holds '.code == 14'; }
object() { printf '{"kind":"%s","apiVersion":"%s","metadata":{"name":"x","uid":"1"},"spec":{%s}}' "$2" "$1" "${3:-}"; }
lease() { # HOLDER SECONDS TIME
	object coordination.k8s.io/v1 Lease "\"holderIdentity\":\"$1\",\"leaseDurationSeconds\":$2,\"renewTime\":\"$3\""
}
has_lease() { ask lease/leases '{}' | grep "\"$1\"" >/dev/null; }
grant() { ask lease/grant "{\"ID\":$1,\"TTL\":$2}" | holds ".ID == \"$1\""; } # ID SECONDS
renew() { ask lease/keepalive "{\"ID\":$1}" | holds '.result.TTL == "15"'; }
lease_survives() { crash && has_lease "$1"; }
lease_is_lost() { crash && ask lease/timetolive "{\"ID\":$1}" | holds '.TTL == "-1"'; }

flags=()
restart
ok "an Event is deferred" is_lost /registry/events/shop/web.1 "$(object v1 Event)"
ok "other data under an Event's key survives" survives /shop/events/monday/order-1 paid
ok "an encrypted Event survives" survives /registry/events/shop/web.2 k8s:enc:aescbc:v1:key1:0123
ok "other data under a heartbeat's key survives" survives /shop/masterleases/10.0.0.1 paid
for key in /registry/leases/kube-node-lease/berlin /registry/leases/kube-system/kube-scheduler; do
	ok "the creation of $key survives" survives $key "$(lease a 15 1)"
	ok "its renewal is deferred" is_lost $key "$(lease a 15 2)"
	ok "its new duration survives" survives $key "$(lease a 60 3)"
	ok "a takeover after the crash gets a retryable error" is_unavailable $key "$(lease b 60 4)"
	ok "the holder renews it" write $key "$(lease a 60 4)"
	ok "its new holder survives" survives $key "$(lease b 60 4)"
done
ask lease/grant '{"TTL":15,"ID":7}' >/dev/null
crash
ok "a short lease survives" has_lease 7
ok "an endpoint heartbeat is deferred" is_lost /registry/masterleases/10.0.0.1 "$(object v1 Endpoints)" 7
ok "a peer heartbeat survives" survives /registry/peerserverleases/a "$(object v1 Endpoints)" 7

flags=(--light-leases)
crash
ok "light-leases defers a peer heartbeat" is_lost /registry/peerserverleases/b "$(object v1 Endpoints)" 7
ok "a lease of 15 s is granted" grant 8 15
ok "its grant was deferred" lease_is_lost 8
ok "a lease of 16 s is granted" grant 9 16
ok "it survives" lease_survives 9
ok "another short lease is granted" grant 10 15
ok "it is renewed" renew 10
ok "the renewal has made it durable" lease_survives 10
ok "a third short lease is granted" grant 11 15
ok "an ordinary key with that lease survives" survives /shop/lock held 11
ok "so does the lease" has_lease 11
stop
count_end
