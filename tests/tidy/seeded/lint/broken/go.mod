// This file is invalid on purpose, so that go vet cannot run.
modul broken
