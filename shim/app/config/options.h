/* SPDX-License-Identifier: Apache-2.0 */
/* options.h - every option of `kedge serve`: flag, field of struct config, kind, default, help.
 *
 * Names and meanings are etcd's 3.7 where kedge does the same.  IGNORED_OPTIONS are accepted so
 * that launchers written for etcd work; those that are set are named in one log line at start. */
#ifndef SHIM_APP_CONFIG_OPTIONS_H
#define SHIM_APP_CONFIG_OPTIONS_H

#include "shim/app/config/etcd_options.h"

/* The groups of the help, the manual pages and the reference.  MAIN_OPTIONS has the ten options
 * that a new user needs first. */
#define OPTION_GROUPS(GROUP, X)                                                                    \
	GROUP("Main options", MAIN_OPTIONS, X)                                                     \
	GROUP("Storage", STORAGE_OPTIONS, X)                                                       \
	GROUP("Sync", SYNC_OPTIONS, X)                                                             \
	GROUP("Hub on etcd", HUB_ETCD_OPTIONS, X)                                                  \
	GROUP("Pod access", POD_ACCESS_OPTIONS, X)                                                 \
	GROUP("TLS", TLS_OPTIONS, X)                                                               \
	GROUP("Authentication", AUTH_OPTIONS, X)                                                   \
	GROUP("Logs and metrics", LOG_OPTIONS, X)                                                  \
	GROUP("Requests and connections", REQUEST_OPTIONS, X)                                      \
	GROUP("Options for tools that start etcd", CLUSTER_OPTIONS, X)

#define OPTIONS_OF_GROUP(title, options, X) options(X)
/* X(flag, field, kind, default, help) */
#define SERVE_OPTIONS(X) OPTION_GROUPS(OPTIONS_OF_GROUP, X)

#define MAIN_OPTIONS(X)                                                                            \
	X("config-file", config_file, STRING, "",                                                  \
	  "Path to a YAML configuration file. As in etcd, all other flags and environment"         \
	  " variables are then ignored.")                                                          \
	X("data-dir", data_dir, STRING, "",                                                        \
	  "Path to the data directory. The default is ${name}.kedge.")                             \
	X("listen-client-urls", listen_client_urls, STRING, "http://localhost:2379",               \
	  "Comma-separated http, https, unix or unixs URLs on which to serve clients.")            \
	X("advertise-client-urls", advertise_client_urls, STRING, "http://localhost:2379",         \
	  "Client URLs to advertise. Clients that sync their endpoints must be able to reach"      \
	  " them.")                                                                                \
	X("cert-dir", cert_dir, STRING, "",                                                        \
	  "Directory in which kedge generates missing CA, server and client certificates. It"      \
	  " provides the defaults for --cert-file, --key-file, --client-cert-auth and"             \
	  " --trusted-ca-file.")                                                                   \
	X("listen-metrics-urls", listen_metrics_urls, STRING, "",                                  \
	  "Additional URLs that serve /metrics, /health, /livez and /readyz.")                     \
	X("listen-admin-urls", listen_admin_urls, STRING, "",                                      \
	  "URLs that serve the read-only status page, such as http://127.0.0.1:2391.")             \
	X("sync-listen", sync_listen, STRING, "",                                                  \
	  "host:port on which to accept sites, which makes this server a hub. Invite sites with"   \
	  " `kedge site add NAME`.")                                                               \
	X("quota-backend-bytes", quota_backend_bytes, INT, "0",                                    \
	  "Database size in bytes that raises the NOSPACE alarm. 0 means 2 GiB, and a negative"    \
	  " value disables the quota. If Kubernetes or sync uses the store, only the pages in use" \
	  " count, and kedge clears the alarm when there is space.")                               \
	X("light-writes", light_writes, BOOL, "false",                                             \
	  "Defer Kubernetes Events, Lease renewals and apiserver heartbeats for up to 30 s; a"     \
	  " crash loses the deferred writes.")

#define STORAGE_OPTIONS(X)                                                                         \
	X("pair-light-writes", pair_light_writes, BOOL, "false",                                   \
	  "In an HA pair, acknowledge the writes that light-writes defers from the memory of both" \
	  " members. Set it on both members.")                                                     \
	X("light-leases", light_leases, BOOL, "false",                                             \
	  "With light-writes or pair-light-writes, also defer the grant of an etcd lease of up"    \
	  " to 15 s, until a client renews it or attaches an ordinary key to it.")                 \
	X("commit-delay", commit_delay_ns, DURATION, "0",                                          \
	  "Time that a write waits so that later writes can share its fsync. The maximum is 1s.")  \
	X("auto-compaction-retention", auto_compaction_retention, STRING, "0",                     \
	  "History that automatic compaction keeps. 0 disables it; kube-apiserver runs its own"    \
	  " compaction. If the option is not set, a store that Kubernetes or sync uses compacts"   \
	  " when it reaches its quota, and a hub that no client compacts keeps one to two hours"   \
	  " of history, or about a quarter of its quota if that is less.")                         \
	X("auto-compaction-mode", auto_compaction_mode, STRING, "periodic",                        \
	  "periodic (the retention is a duration, in hours if it has no unit) or revision (the"    \
	  " retention is a number of revisions).")                                                 \
	X("keep-volumes", keep_volumes_ns, DURATION, "168h",                                       \
	  "At a site or a pair, the longest time for which a volume with the reclaim policy"       \
	  " Delete is kept after it has lost its claim. 0 keeps no further volumes.")              \
	X("keep-deleted", keep_deleted_ns, DURATION, "168h",                                       \
	  "At a site or a hub, the time for which `kedge undelete` can restore a deleted object."  \
	  " 0 keeps none, and erases those that are kept.")                                        \
	X("run-as-owner", run_as_owner, BOOL, "false",                                             \
	  "When started as root, switch to the user who owns the data directory. Intended for"     \
	  " containers.")                                                                          \
	X("unsafe-no-fsync", unsafe_no_fsync, BOOL, "false",                                       \
	  "Disable fsync. A power failure can lose acknowledged writes. For tests only.")

#define SYNC_OPTIONS(X)                                                                            \
	X("sync-rules", sync_rules, STRING, "",                                                    \
	  "Path to the YAML rules that select what replicates and how conflicts are resolved."     \
	  " Validate it with `kedge rules check`.")                                                \
	X("sync-bandwidth-bytes", sync_bandwidth_bytes, INT, "0",                                  \
	  "Maximum bytes per second that sync sends to each peer. 0 means no limit.")              \
	X("sync-metered", sync_metered, BOOL, "false",                                             \
	  "At a site, reduce idle traffic by sending pings, health reports and Node heartbeats"    \
	  " less often.")                                                                          \
	X("sync-compare-interval", sync_compare_ns, DURATION, "24h",                               \
	  "Interval between full comparisons of the data with each peer. 0 disables them.")        \
	X("sync-hub-decisions", sync_hub_decisions, BOOL, "false",                                 \
	  "On a site, let operators at the hub approve or reject the namespace, CRD and mass"      \
	  " deletions that the built-in guards hold.")                                             \
	X("sync-hub-promotion", sync_hub_promotion, BOOL, "false",                                 \
	  "On a site that is an HA pair, let operators at the hub promote a waiting member."       \
	  " Requires pair-virtual-ip.")                                                            \
	X("pair-virtual-ip", pair_virtual_ip, STRING, "",                                          \
	  "The pair's virtual IP as IP or IP:PORT (default port 6443), or none. A promotion from"  \
	  " the hub is refused while another machine answers there. Members that have lost" \
	  " each other's addresses reconnect through this IP.")                              \
	X("sync-advertise", sync_advertise, STRING, "",                                            \
	  "Comma-separated HOST:PORT addresses at which sites reach this hub. Connected sites"     \
	  " learn them, and they are the default for new tokens.")                                 \
	X("sync-events", sync_events, BOOL, "false",                                               \
	  "Report sync conflicts as Kubernetes Events on the affected objects.")                   \
	X("sync-api-credential", sync_api_credential, BOOL, "true",                                \
	  "At a site, get a client certificate for the site's API server, through which kedge"     \
	  " combines concurrent edits, and tries the hub's changes with the site's webhooks.")     \
	X("sync-proxy", sync_proxy, STRING, "",                                                    \
	  "HTTP proxy for connections to the hub: http://HOST:PORT or none; default HTTPS_PROXY.") \
	X("sync-proxy-credentials-file", sync_proxy_credentials_file, STRING, "",                  \
	  "File that contains USER:PASSWORD for the HTTP proxy.")                                  \
	X("sync-proxy-protocol-from", sync_proxy_protocol_from, STRING, "",                        \
	  "Addresses or subnets of load balancers that may send the PROXY protocol to a hub.")

#define HUB_ETCD_OPTIONS(X)                                                                        \
	X("sync-etcd", sync_etcd, STRING, "",                                                      \
	  "Endpoints of an etcd cluster in which this hub stores its sites. Several hubs can"      \
	  " share the cluster.")                                                                   \
	X("sync-etcd-cacert", sync_etcd_cacert, STRING, "",                                        \
	  "Path to the CA certificate that verifies the --sync-etcd servers (PEM).")               \
	X("sync-etcd-cert", sync_etcd_cert, STRING, "",                                            \
	  "Path to this hub's client certificate for --sync-etcd (PEM).")                          \
	X("sync-etcd-key", sync_etcd_key, STRING, "",                                              \
	  "Path to the private key of --sync-etcd-cert (PEM).")                                    \
	X("sync-ca", sync_ca, STRING, "",                                                          \
	  "Path to the CA that issues site certificates. Hubs that share an etcd cluster must"     \
	  " use the same CA.")

#define POD_ACCESS_OPTIONS(X)                                                                      \
	X("pod-access", pod_access, STRING, "off",                                                 \
	  "On a site, what kubectl may do with Pods through the hub: off, logs, or all, which"     \
	  " adds exec, attach, cp, port-forward and kubectl debug.")                               \
	X("pod-access-namespaces", pod_access_namespaces, STRING, "",                              \
	  "Namespaces to which --pod-access applies, such as `shop,team-*`, or `*` for all. By"    \
	  " default, it applies to none.")                                                         \
	X("pod-access-server", pod_access_server, STRING, "https://127.0.0.1:6443",                \
	  "The site's own API server, as https://IP:PORT. If it is not set,"                       \
	  " --sync-api-credential uses 127.0.0.1 and the target port of the Service"               \
	  " default/kubernetes.")                                                                  \
	X("pod-access-token-dir", pod_access_token_dir, STRING, "",                                \
	  "Directory with the files token and ca.crt for --pod-access. By default, kedge reads"    \
	  " the Secret kube-system/kedge-pod-access, which must not be encrypted.")

#define TLS_OPTIONS(X)                                                                             \
	X("cert-file", cert_file, STRING, "",                                                      \
	  "Path to the server certificate (PEM). It is reloaded when it changes.")                 \
	X("key-file", key_file, STRING, "",                                                        \
	  "Path to the private key of the server certificate (PEM).")                              \
	X("client-cert-auth", client_cert_auth, BOOL, "false",                                     \
	  "Require a client certificate signed by --trusted-ca-file.")                             \
	X("trusted-ca-file", trusted_ca_file, STRING, "",                                          \
	  "Path to the CA certificate that verifies client certificates (PEM).")                   \
	X("client-crl-file", client_crl_file, STRING, "",                                          \
	  "Path to the revocation list for client certificates (PEM).")                            \
	X("client-cert-allowed-hostname", client_cert_allowed_hostname, STRING, "",                \
	  "Comma-separated host names. A client certificate must have one of them as a subject"    \
	  " alternative name.")                                                                    \
	X("client-cert-allowed-cn", client_cert_allowed_cn, STRING, "",                            \
	  "Comma-separated common names. A client certificate must have one of them.")             \
	X("client-cert-read-only-cn", client_cert_read_only_cn, STRING, "",                        \
	  "Comma-separated common names of client certificates that get read-only access.")        \
	X("auto-tls", auto_tls, BOOL, "false",                                                     \
	  "Serve TLS with a self-signed certificate that is generated at the first start.")        \
	X("self-signed-cert-validity", self_signed_years, UINT, "1",                               \
	  "Validity of the --auto-tls certificate in years.")                                      \
	X("cipher-suites", cipher_suites, STRING, "",                                              \
	  "Comma-separated TLS cipher suites to allow.")                                           \
	X("tls-min-version", tls_min_version, STRING, "TLS1.2",                                    \
	  "Minimum TLS version: TLS1.2 or TLS1.3.")                                                \
	X("tls-max-version", tls_max_version, STRING, "",                                          \
	  "Maximum TLS version: TLS1.2 or TLS1.3. Empty means the newest.")

#define AUTH_OPTIONS(X)                                                                            \
	X("auth-token", auth_token, STRING, "simple",                                              \
	  "Type of authentication token: simple, or"                                               \
	  " jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=5m.")                             \
	X("auth-token-ttl", auth_token_ttl, UINT, "300",                                           \
	  "Lifetime of a simple authentication token in seconds.")                                 \
	X("bcrypt-cost", bcrypt_cost, UINT, "10",                                                  \
	  "bcrypt cost factor for password hashes, from 4 to 31.")

#define LOG_OPTIONS(X)                                                                             \
	X("log-level", log_level, STRING, "info",                                                  \
	  "Log level: debug, info, warn, error, panic or fatal.")                                  \
	X("log-format", log_format, STRING, "json", "Log format: json or console.")                \
	X("log-outputs", log_outputs, STRING, "default",                                           \
	  "Log destination: stderr or default. kedge always logs to standard error.")              \
	X("audit-log-path", audit_log_path, STRING, "",                                            \
	  "Path to the audit log, or - for standard output. By default, audit entries go to the"   \
	  " server log.")                                                                          \
	X("audit-log-maxsize", audit_log_megabytes, UINT, "100",                                   \
	  "Size in megabytes at which the audit log is rotated to FILE.1. 0 disables rotation.")   \
	X("audit-log-maxbackup", audit_log_kept, UINT, "10",                                       \
	  "Number of rotated audit log files to keep.")                                            \
	X("audit-writes", audit_writes, BOOL, "false",                                             \
	  "Also audit each put and delete, with the key and the client's identity.")               \
	X("metrics", metrics, STRING, "basic",                                                     \
	  "Level of detail for metrics: basic, or extensive to add request latency histograms.")

#define REQUEST_OPTIONS(X)                                                                         \
	X("max-txn-ops", max_txn_ops, UINT, "128",                                                 \
	  "Maximum number of operations in a transaction.")                                        \
	X("max-request-bytes", max_request_bytes, UINT, "1572864",                                 \
	  "Maximum size of a client request in bytes.")                                            \
	X("max-concurrent-streams", max_concurrent_streams, UINT, "4294967295",                    \
	  "Maximum number of concurrent streams per client connection.")                           \
	X("request-memory-bytes", request_memory_bytes, UINT, "0",                                 \
	  "Memory limit in bytes for all requests in progress. 0 means a quarter of the"           \
	  " machine's memory, up to 1 GiB.")                                                       \
	X("grpc-keepalive-min-time", keepalive_min_time_ns, DURATION, "5s",                        \
	  "Minimum interval between keepalive pings from a client.")                               \
	X("grpc-keepalive-interval", keepalive_interval_ns, DURATION, "2h",                        \
	  "Interval at which the server pings an idle connection. 0 disables pings.")              \
	X("grpc-keepalive-timeout", keepalive_timeout_ns, DURATION, "20s",                         \
	  "Time to wait for the reply to a keepalive ping. 0 disables the timeout.")               \
	X("watch-progress-notify-interval", watch_progress_interval_ns, DURATION, "10m",           \
	  "Interval between progress notifications for watches that request them.")                \
	X("election-timeout", election_timeout_ms, UINT, "1000",                                   \
	  "Time in milliseconds that sets the write timeout, as in etcd: a write times out after"  \
	  " 5 s plus twice this value.")                                                           \
	X("listen-client-http-urls", listen_client_http_urls, STRING, "",                          \
	  "Additional URLs that serve only HTTP (/version, /health, /metrics, /v3/...).")          \
	X("enable-grpc-gateway", enable_grpc_gateway, BOOL, "true",                                \
	  "Serve etcd's JSON API (/v3/...) on the client port.")                                   \
	X("host-whitelist", host_whitelist, STRING, "*",                                           \
	  "Comma-separated host names accepted in HTTP requests without TLS. * accepts any name.") \
	X("cors", cors, STRING, "*",                                                               \
	  "Comma-separated origins allowed for cross-origin requests (CORS). * allows any"         \
	  " origin.")                                                                              \
	X("control-socket", control_socket, STRING, "",                                            \
	  "Path to the Unix socket for commands such as `kedge status`. The default is"            \
	  " kedge.sock in the data directory.")

#define CLUSTER_OPTIONS(X)                                                                         \
	X("name", name, STRING, "default", "Human-readable name for this member.")                 \
	X("initial-advertise-peer-urls", initial_advertise_peer_urls, STRING, "",                  \
	  "Peer URLs to report in the member list. kedge does not listen on them.")                \
	X("initial-cluster", initial_cluster, STRING, "",                                          \
	  "etcd cluster members, as NAME=URL,... If other members are listed, kedge refuses to"    \
	  " create a new database.")                                                               \
	X("initial-cluster-state", initial_cluster_state, STRING, "new",                           \
	  "new or existing. With existing, kedge refuses to create a new database.")               \
	X("discovery", discovery, STRING, "",                                                      \
	  "etcd discovery URL. Not supported: if set, kedge refuses to create a new database.")    \
	X("discovery-endpoints", discovery_endpoints, STRING, "",                                  \
	  "etcd v3 discovery endpoints. Not supported: if set, kedge refuses to create a new"      \
	  " database.")                                                                            \
	X("discovery-srv", discovery_srv, STRING, "",                                              \
	  "DNS domain for etcd discovery. Not supported: if set, kedge refuses to create a new"    \
	  " database.")                                                                            \
	X("feature-gates", feature_gates, STRING, "",                                              \
	  "etcd feature gates, as NAME=true,... They are validated but have no effect.")

#endif
