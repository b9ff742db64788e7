module kedge/tests/lib

go 1.27.0
