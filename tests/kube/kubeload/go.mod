module example.invalid/kedge-test-kubeload

go 1.27.0
