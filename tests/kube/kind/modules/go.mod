module example.invalid/kedge-test-kind

go 1.27.0

require sigs.k8s.io/kind v0.33.0
