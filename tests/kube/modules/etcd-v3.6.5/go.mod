module example.invalid/kedge-test-etcd-v3.6.5

go 1.27.0

require go.etcd.io/etcd/server/v3 v3.6.5
