module kedge/tests/lib

go 1.26.0
