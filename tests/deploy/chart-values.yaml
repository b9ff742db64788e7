# Unusual values for chart.sh.
image: {tag: "1", pullSecrets: [registry]}
hub:
  advertise: ["hub.example.com:443", "[2001:db8::1]:443"]
  service:
    port: 443
    annotations: {example.com/internal: "true"}
    externalTrafficPolicy: Local
    loadBalancerSourceRanges: [192.0.2.0/24]
  rules: "  # indented\r\nprofile: twin\r\n"
  config: {quota-backend-bytes: 8589934592}
persistence: {existingClaim: hub}
fleet: {host: "2001:db8::1", port: 443}
twins:
- {site: "0123", port: 6444, encryptionSecret: keys, resources: {limits: {memory: 1Gi}}}
- {site: a-name-with-all-the-63-characters-that-a-site-can-have-number-1, port: 6445}
- {site: a-name-with-all-the-63-characters-that-a-site-can-have-number-2, port: 6446}
oidc: {issuerURL: "https://login.example.com", clientID: 'a: "b" #{{c}}'}
podAnnotations: {example.com/scrape: "true"}
podLabels: {team: edge}
nodeSelector: {pool: system}
tolerations: [{key: system, operator: Exists}]
priorityClassName: high
podSecurityContext: {runAsUser: 1000680000, runAsGroup: null, fsGroup: 1000680000}
extraEnv: [{name: TZ, value: UTC}]
