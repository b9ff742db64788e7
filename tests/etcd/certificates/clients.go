// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/x509/pkix"
	"encoding/asn1"
	"math/big"
	"time"
)

// client is one that knocks: what it sends, its own certificate first, and whether etcd lets it in.
type client struct {
	title string
	isIn  bool
	sends []certificate
}

// clients gives them all, and the authorities that the server trusts.  Most have an authority of their own,
// so that one server can be asked about all.
func clients() (list []client, trusted []certificate) {
	trust := func(issuer *certificate, s spec) *certificate {
		made := issue(issuer, s)
		trusted = append(trusted, made)
		return &made
	}
	knock := func(title string, isIn bool, sends ...certificate) {
		list = append(list, client{title, isIn, sends})
	}
	ca := func(name string, more ...pkix.Extension) spec {
		return spec{name: name, says: append([]pkix.Extension{isCA(-1), keyUsage(keyCertSign | cRLSign)}, more...)}
	}
	leaf := func(more ...pkix.Extension) spec { return spec{name: "client", says: more} }
	usual := leaf(keyUsage(digitalSignature), usages(clientAuth))
	root := trust(nil, ca("root"))

	// --- the certificate itself
	knock("the usual", true, issue(root, usual))
	knock("no certificate", false)
	knock("of an authority that nobody trusts", false, issue(new(issue(nil, ca("stranger"))), usual))
	knock("of a stranger who uses a trusted name", false, issue(new(issue(nil, ca("root"))), usual))
	knock("signed by itself", false, issue(nil, usual))
	knock("that says nothing of its use", true, issue(root, leaf()))
	knock("of version 1", true, issue(root, spec{name: "client", version: 1}))
	knock("for keyEncipherment alone", true, issue(root, leaf(keyUsage(keyEncipherment))))
	knock("for any use", true, issue(root, leaf(usages(anyUsage))))
	knock("for servers alone", false, issue(root, leaf(usages(serverAuth))))
	knock("for servers and clients", true, issue(root, leaf(usages(serverAuth, clientAuth))))
	knock("for an odd use alone", false, issue(root, leaf(usages(oddUsage))))
	knock("that is an authority too", true, issue(root, ca("client")))
	knock("that has expired", false, issue(root, spec{name: "client", from: -2 * time.Hour, to: -time.Hour}))
	knock("that is not valid yet", false, issue(root, spec{name: "client", from: time.Hour}))
	knock("with a critical extension that nobody knows", false, issue(root, leaf(unknown(true))))
	knock("with an extension that nobody knows", true, issue(root, leaf(unknown(false))))
	knock("with the same extension twice", false, issue(root, leaf(unknown(false), unknown(false))))
	knock("with a negative serial number", false, issue(root, spec{name: "client", serial: big.NewInt(-5)}))
	knock("with serial number 0", true, issue(root, spec{name: "client", serial: new(big.Int)}))
	knock("with a serial number of 24 bytes", true,
		issue(root, spec{name: "client", serial: new(big.Int).Lsh(big.NewInt(1), 190)}))
	knock("with an empty name", true, issue(root, spec{subject: raw(encoded(pkix.RDNSequence{}))}))
	knock("with a changed signature", false, changed(issue(root, usual)))

	// --- its key
	for _, key := range []struct {
		title string
		key   crypto.Signer
		isIn  bool
	}{
		{"with an RSA key of 2048 bits", must(rsa.GenerateKey(rand.Reader, 2048)), true},
		{"with an RSA key of 1024 bits", must(rsa.GenerateKey(rand.Reader, 1024)), true},
		{"with a key on P-521", must(ecdsa.GenerateKey(elliptic.P521(), rand.Reader)), true},
		{"with an Ed25519 key", ed25519Key(), true},
	} {
		knock(key.title, key.isIn, issue(root, spec{name: "client", key: key.key}))
	}

	// --- its authority
	knock("of an authority signed with SHA-1 by itself", true,
		issue(trust(nil, spec{name: "sha1 root", sign: signSHA1, says: ca("").says}), usual))
	knock("signed with SHA-1", false, issue(root, spec{name: "client", sign: signSHA1}))
	knock("of an authority of version 1", true, issue(trust(nil, spec{name: "version 1", version: 1}), usual))
	knock("of an authority that does not say that it is one", false,
		issue(trust(nil, spec{name: "silent", says: []pkix.Extension{keyUsage(keyCertSign)}}), usual))
	knock("of one that says that it is none", false, issue(trust(nil, spec{name: "none", says: []pkix.Extension{isNoCA()}}), usual))
	knock("of an authority that says nothing of its use", true,
		issue(trust(nil, spec{name: "useless", says: []pkix.Extension{isCA(-1)}}), usual))
	knock("of an authority that may not sign", false,
		issue(trust(nil, spec{name: "no signer", says: []pkix.Extension{isCA(-1), keyUsage(digitalSignature)}}), usual))
	knock("of an authority for servers alone", false, issue(trust(nil, ca("for servers", usages(serverAuth))), usual))
	knock("of an authority for clients", true, issue(trust(nil, ca("for clients", usages(clientAuth))), usual))
	knock("of an authority that has expired", false,
		issue(trust(nil, spec{name: "expired", from: -2 * time.Hour, to: -time.Hour, says: ca("").says}), usual))
	knock("of an authority with a critical extension that nobody knows", false,
		issue(trust(nil, ca("unknown", unknown(true))), usual))
	knock("of an authority with an RSA key of 1024 bits", true, issue(
		trust(nil, spec{name: "small", key: must(rsa.GenerateKey(rand.Reader, 1024)), says: ca("").says}), usual))
	spelt := trust(nil, spec{subject: namedAs("Spelt", asn1.TagPrintableString), says: ca("").says})
	knock("of an authority whose name is another type of string there", false,
		issue(spelt, spec{name: "client", issuer: namedAs("Spelt", asn1.TagUTF8String)}))
	knock("of an authority whose name has other letters there", false,
		issue(spelt, spec{name: "client", issuer: namedAs("spelt", asn1.TagPrintableString)}))

	// --- authorities in a rotation
	first, second := trust(nil, ca("twin")), trust(nil, ca("twin"))
	knock("of the first of two authorities with one name", true, issue(first, usual))
	knock("of the second of two authorities with one name", true, issue(second, usual))
	old := spec{name: "renewed", key: newKey(), from: -2 * time.Hour, to: -time.Hour, says: ca("").says}
	fresh := old
	fresh.from, fresh.to = 0, 0
	trust(nil, old)
	knock("of an authority that was renewed with its key", true, issue(trust(nil, fresh), usual))
	with := trust(nil, ca("identified", keyID("one")))
	knock("that names another key of its authority", true, issue(with, leaf(issuerKeyID("two"))))

	// --- authorities in between
	alone := trust(new(issue(nil, ca("unknown root"))), ca("trusted alone"))
	knock("of an authority in between that is trusted without its root", true, issue(alone, usual))
	below := issue(alone, ca("below alone"))
	knock("two steps below it", true, issue(&below, usual), below)
	between := issue(root, ca("between"))
	knock("with the authority in between", true, issue(&between, usual), between)
	knock("with that and the root", true, issue(&between, usual), between, *root)
	knock("with the root before the one in between", true, issue(&between, usual), *root, between)
	knock("without the authority in between", false, issue(&between, usual))
	knock("with another one beside it", true, issue(&between, usual), issue(nil, ca("other")), between)
	behind := issue(&between, usual)
	knock("behind the authority in between", false, certificate{der: between.der, key: behind.key}, behind)
	twins := []certificate{issue(root, ca("between twins")), issue(root, ca("between twins"))}
	knock("with two of one name, the right one last", true, issue(&twins[1], usual), twins[0], twins[1])
	knock("with two of one name, the right one first", true, issue(&twins[0], usual), twins[0], twins[1])
	expired := spec{name: "fresh between", key: newKey(), from: -2 * time.Hour, to: -time.Hour, says: ca("").says}
	valid := expired
	valid.from, valid.to = 0, 0
	both := []certificate{issue(root, expired), issue(root, valid)}
	knock("with one in between that expired, beside its fresh copy", true, issue(&both[1], usual), both[0], both[1])
	knock("with one in between that expired", false, issue(&both[1], usual), both[0])
	silent := issue(root, spec{name: "silent between", says: []pkix.Extension{keyUsage(keyCertSign)}})
	knock("with one in between that does not say that it is an authority", false, issue(&silent, usual), silent)
	first1 := issue(root, spec{name: "between of version 1", version: 1})
	knock("with one in between of version 1", false, issue(&first1, usual), first1)
	server := issue(root, ca("between for servers", usages(serverAuth)))
	knock("with one in between for servers alone", false, issue(&server, usual), server)
	short := trust(nil, spec{name: "short", says: []pkix.Extension{isCA(0), keyUsage(keyCertSign)}})
	knock("of an authority that allows none in between", true, issue(short, usual))
	tooLong := issue(short, ca("one too many"))
	knock("with one in between where none is allowed", false, issue(&tooLong, usual), tooLong)
	self := issue(short, spec{subject: short.subject, says: ca("").says})
	knock("with one in between that bears the root's own name, where none is allowed", false, issue(&self, usual), self)
	crossed := issue(new(issue(nil, ca("elsewhere"))), spec{subject: between.subject, key: between.key, says: ca("").says})
	knock("with a cross-signed one that leads elsewhere first", true, issue(&between, usual), crossed, between)

	// --- trusted themselves
	itself := trust(nil, usual)
	knock("that is trusted itself", true, *itself)
	knock("that is trusted itself, of an authority that is not", true, *trust(new(issue(nil, ca("nobody"))), usual))
	knock("that is trusted itself and for servers alone", false, *trust(nil, leaf(usages(serverAuth))))

	// --- names
	inside := trust(nil, ca("names", onlyNames("edge.example")))
	knock("with a name that its authority may give", true, issue(inside, leaf(names("a.edge.example"))))
	knock("with a name that its authority may not give", false, issue(inside, leaf(names("a.other.example"))))
	knock("with one of each", false, issue(inside, leaf(names("a.edge.example", "a.other.example"))))
	knock("with no such name, but a common name like one", true, issue(inside, spec{name: "a.other.example"}))
	return list, trusted
}

func changed(c certificate) certificate {
	c.der = append([]byte(nil), c.der...)
	c.der[len(c.der)-1] ^= 1
	return c
}

func ed25519Key() crypto.Signer {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	return must(key, err)
}

func signSHA1(key crypto.Signer, tbs []byte) (pkix.AlgorithmIdentifier, []byte) {
	digest := sha1.Sum(tbs)
	oid := asn1.ObjectIdentifier{1, 2, 840, 10045, 4, 1} // ecdsa-with-SHA1
	return pkix.AlgorithmIdentifier{Algorithm: oid}, must(key.Sign(rand.Reader, digest[:], crypto.SHA1))
}
