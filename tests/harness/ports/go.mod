module kedge/tests/harness/ports

go 1.26.0
