# Configuration of `kedge serve`; see kedge.yaml(5).
# Write one option per line as `name: value`. Every flag that `kedge serve --help` lists is an option.
# After a change, run `systemctl restart kedge`. New connections wait during the restart and are not refused.

# Directory of the SQLite database. Use a local disk, never a network file system.
data-dir: /var/lib/kedge/data

# Addresses on which kedge serves clients. kedge.socket listens on the same addresses, so change both together.
# TCP clients need a client certificate. Only root and the group kedge can open the unix socket.
# Every client with access can read all Secrets.
listen-client-urls: https://127.0.0.1:2379,unix:///run/kedge/kedge.sock
# Addresses that kedge advertises to clients in the member list.
advertise-client-urls: https://127.0.0.1:2379

# kedge generates a CA, a server certificate and a client certificate in this directory at the first start.
# A client needs ca.crt, client.crt and client.key from it.
cert-dir: /var/lib/kedge/tls
# To use your own certificates, replace cert-dir with this section:
#client-transport-security:
#  cert-file: /etc/kedge/server.crt
#  key-file: /etc/kedge/server.key
#  client-cert-auth: true
#  trusted-ca-file: /etc/kedge/ca.crt

# Metrics and health checks for Prometheus and probes. No certificate is required, and the metrics include
# site names.
listen-metrics-urls: http://127.0.0.1:2381

# The read-only status page, for a browser on this machine: http://127.0.0.1:2391/. It shows the names of
# objects, but not their values.
listen-admin-urls: http://127.0.0.1:2391

# Database size at which kedge refuses writes until you compact and defragment it. The default, 0, means 2 GiB.
#quota-backend-bytes: 8589934592

# For SD cards: each write waits this long so that later writes can share its fsync. The disk gets fewer and
# larger writes. Writes are still acknowledged only after they are durable.
#commit-delay: 100ms

# Also for SD cards: defer Kubernetes Events, Lease renewals and the apiserver's endpoint heartbeats for up
# to 30 s. A kill or a power cut loses the deferred writes. All other writes stay durable.
#light-writes: true

# The same for an HA pair, on both members. The deferred writes are lost if both members crash.
#pair-light-writes: true

# With either of the two, also defer the short etcd leases that the apiserver requests for its heartbeats.
#light-leases: true

# Sync between sites. sync-listen makes this server a hub. Run `kedge site add NAME` on the hub to invite a
# site, and `kedge join -` on the site to accept the invitation.
#sync-listen: 0.0.0.0:2390
# The addresses at which sites reach this hub. Connected sites learn them.
#sync-advertise: hub-a.example.com:2390,hub-b.example.com:2390
#sync-rules: /etc/kedge/rules.yaml
#sync-bandwidth-bytes: 1000000

# At a site whose link is billed by volume: send pings, health reports and Node heartbeats less often.
#sync-metered: true

# At a site: the HTTP proxy for connections to the hub. Without this key, HTTPS_PROXY and NO_PROXY apply; the value
# none ignores them. The credentials file contains one line, USER:PASSWORD.
#sync-proxy: http://proxy.example.com:3128
#sync-proxy-credentials-file: /etc/kedge/proxy-credentials

# At a hub: the load balancers that may pass on the addresses of sites with the PROXY protocol.
#sync-proxy-protocol-from: 10.0.0.0/8

# Audit entries, such as joins and approvals, go to the server log unless audit-log-path is set.
# audit-writes also records which client wrote or deleted each key.
#audit-log-path: /var/log/kedge/audit.log
#audit-writes: true

# Log format: console for reading, json for log collectors.
log-format: console
#log-level: info
