module example.invalid/kedge-test-kwok

go 1.27.0

require sigs.k8s.io/kwok v0.8.0
