module kedge/tests/lib/ports

go 1.26.0
