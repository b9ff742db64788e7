module kedge/tests/etcd/certificates

go 1.27.0

// Keys of 1024 bits are made here to be shown to servers.
godebug rsa1024min=0

require kedge/tests/lib v0.0.0

replace kedge/tests/lib => ../../lib
