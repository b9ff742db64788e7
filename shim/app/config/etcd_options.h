/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_options.h - the flags of etcd that `kedge serve` accepts without having them as options: it
 * ignores them, or treats them as older names of its own options (options.h). */
#ifndef SHIM_APP_CONFIG_ETCD_OPTIONS_H
#define SHIM_APP_CONFIG_ETCD_OPTIONS_H

/* X(flag, is_bool) */
#define IGNORED_OPTIONS(X)                                                                         \
	X("wal-dir", false)                                                                        \
	X("snapshot-count", false)                                                                 \
	X("heartbeat-interval", false)                                                             \
	X("initial-election-tick-advance", true)                                                   \
	X("listen-peer-urls", false)                                                               \
	X("max-snapshots", false)                                                                  \
	X("max-wals", false)                                                                       \
	X("memory-mlock", true)                                                                    \
	X("backend-bbolt-freelist-type", false)                                                    \
	X("backend-batch-interval", false)                                                         \
	X("backend-batch-limit", false)                                                            \
	X("socket-reuse-port", true)                                                               \
	X("socket-reuse-address", true)                                                            \
	X("raft-read-timeout", false)                                                              \
	X("raft-write-timeout", false)                                                             \
	X("initial-cluster-token", false)                                                          \
	X("discovery-token", false)                                                                \
	X("discovery-dial-timeout", false)                                                         \
	X("discovery-request-timeout", false)                                                      \
	X("discovery-keepalive-time", false)                                                       \
	X("discovery-keepalive-timeout", false)                                                    \
	X("discovery-insecure-transport", true)                                                    \
	X("discovery-insecure-skip-tls-verify", true)                                              \
	X("discovery-cert", false)                                                                 \
	X("discovery-key", false)                                                                  \
	X("discovery-cacert", false)                                                               \
	X("discovery-user", false)                                                                 \
	X("discovery-password", false)                                                             \
	X("discovery-fallback", false)                                                             \
	X("discovery-proxy", false)                                                                \
	X("discovery-srv-name", false)                                                             \
	X("strict-reconfig-check", true)                                                           \
	X("pre-vote", true)                                                                        \
	X("v2-deprecation", false)                                                                 \
	X("client-cert-file", false)                                                               \
	X("client-key-file", false)                                                                \
	X("peer-cert-file", false)                                                                 \
	X("peer-key-file", false)                                                                  \
	X("peer-client-cert-auth", true)                                                           \
	X("peer-client-cert-file", false)                                                          \
	X("peer-client-key-file", false)                                                           \
	X("peer-trusted-ca-file", false)                                                           \
	X("peer-cert-allowed-cn", false)                                                           \
	X("peer-cert-allowed-hostname", false)                                                     \
	X("peer-auto-tls", true)                                                                   \
	X("peer-crl-file", false)                                                                  \
	X("peer-skip-client-san-verification", true)                                               \
	X("enable-pprof", true)                                                                    \
	X("logger", false)                                                                         \
	X("enable-log-rotation", true)                                                             \
	X("log-rotation-config-json", false)                                                       \
	X("warning-unary-request-duration", false)                                                 \
	X("enable-distributed-tracing", true)                                                      \
	X("distributed-tracing-address", false)                                                    \
	X("distributed-tracing-service-name", false)                                               \
	X("distributed-tracing-instance-id", false)                                                \
	X("distributed-tracing-sampling-rate", false)                                              \
	X("corrupt-check-time", false)                                                             \
	X("compact-hash-check-time", false)                                                        \
	X("compaction-batch-limit", false)                                                         \
	X("compaction-sleep-interval", false)                                                      \
	X("warning-apply-duration", false)                                                         \
	X("bootstrap-defrag-threshold-megabytes", false)                                           \
	X("max-learners", false)                                                                   \
	X("downgrade-check-time", false)                                                           \
	X("snapshot-catchup-entries", false)                                                       \
	X("force-new-cluster", true)                                                               \
	X("experimental-initial-corrupt-check", true)                                              \
	X("experimental-corrupt-check-time", false)                                                \
	X("experimental-compact-hash-check-enabled", true)                                         \
	X("experimental-compact-hash-check-time", false)                                           \
	X("experimental-compaction-batch-limit", false)                                            \
	X("experimental-peer-skip-client-san-verification", true)                                  \
	X("experimental-warning-apply-duration", false)                                            \
	X("experimental-enable-distributed-tracing", true)                                         \
	X("experimental-enable-lease-checkpoint", true)                                            \
	X("experimental-max-learners", false)                                                      \
	X("enable-v2", true)                                                                       \
	X("experimental-backend-bbolt-freelist-type", false)                                       \
	X("experimental-bootstrap-defrag-threshold-megabytes", false)                              \
	X("experimental-compaction-sleep-interval", false)                                         \
	X("experimental-distributed-tracing-address", false)                                       \
	X("experimental-distributed-tracing-instance-id", false)                                   \
	X("experimental-distributed-tracing-sampling-rate", false)                                 \
	X("experimental-distributed-tracing-service-name", false)                                  \
	X("experimental-downgrade-check-time", false)                                              \
	X("experimental-enable-lease-checkpoint-persist", true)                                    \
	X("experimental-enable-v2v3", false)                                                       \
	X("experimental-memory-mlock", true)                                                       \
	X("experimental-snapshot-catchup-entries", false)                                          \
	X("experimental-snapshot-catch-up-entries", false)                                         \
	X("experimental-stop-grpc-service-on-defrag", true)                                        \
	X("experimental-txn-mode-write-with-shared-buffer", true)                                  \
	X("experimental-warning-unary-request-duration", false)                                    \
	X("log-package-levels", false)                                                             \
	X("next-cluster-version-compatible", true)                                                 \
	X("proxy", false)                                                                          \
	X("proxy-dial-timeout", false)                                                             \
	X("proxy-failure-wait", false)                                                             \
	X("proxy-read-timeout", false)                                                             \
	X("proxy-refresh-interval", false)                                                         \
	X("proxy-write-timeout", false)                                                            \
	X("cluster-active-size", true)                                                             \
	X("cluster-remove-delay", true)                                                            \
	X("cluster-sync-interval", true)                                                           \
	X("force", true)                                                                           \
	X("max-result-buffer", true)                                                               \
	X("max-retry-attempts", true)                                                              \
	X("peer-heartbeat-interval", true)                                                         \
	X("peer-election-timeout", true)                                                           \
	X("retry-interval", true)                                                                  \
	X("snapshot", true)                                                                        \
	X("v", true)                                                                               \
	X("vv", true)

/* X(flag, is_bool, successor, value): flags of older etcd releases that now have another name.
 * `value` is what the successor gets for "true"; if it is NULL, the successor gets the flag's own
 * value. */
#define RENAMED_OPTIONS(X)                                                                         \
	X("experimental-watch-progress-notify-interval", false, "watch-progress-notify-interval",  \
	  NULL)                                                                                    \
	X("log-output", false, "log-outputs", NULL)                                                \
	X("debug", true, "log-level", "debug")

#endif
