// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"math/big"
	"time"
)

// Certificates are put together by hand: x509.CreateCertificate makes none that it would not accept.

type certificate struct {
	der     []byte
	subject asn1.RawValue
	key     crypto.Signer
}

// spec is what a certificate says; what is left out is as usual.
type spec struct {
	name     string
	subject  asn1.RawValue // in place of the name
	issuer   asn1.RawValue // in place of the issuer's subject
	version  int           // 1 or 3
	serial   *big.Int
	from, to time.Duration // from now
	key      crypto.Signer
	sign     func(key crypto.Signer, tbs []byte) (pkix.AlgorithmIdentifier, []byte)
	says     []pkix.Extension
}

type validity struct {
	NotBefore, NotAfter time.Time
}

type toBeSigned struct {
	Version    int `asn1:"optional,explicit,default:0,tag:0"`
	Serial     *big.Int
	Algorithm  pkix.AlgorithmIdentifier
	Issuer     asn1.RawValue
	Validity   validity
	Subject    asn1.RawValue
	PublicKey  asn1.RawValue
	Extensions []pkix.Extension `asn1:"omitempty,optional,explicit,tag:3"`
}

type signed struct {
	TBS       asn1.RawValue
	Algorithm pkix.AlgorithmIdentifier
	Signature asn1.BitString
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func encoded(value any) []byte { return must(asn1.Marshal(value)) }

func raw(der []byte) asn1.RawValue { return asn1.RawValue{FullBytes: der} }

func named(name string) asn1.RawValue {
	return raw(encoded(pkix.Name{CommonName: name}.ToRDNSequence()))
}

// namedAs says the same name in another type of string.
func namedAs(name string, tag int) asn1.RawValue {
	type attribute struct {
		Type  asn1.ObjectIdentifier
		Value asn1.RawValue
	}
	value := asn1.RawValue{Tag: tag, Bytes: []byte(name)}
	attributes := []attribute{{asn1.ObjectIdentifier{2, 5, 4, 3}, value}}
	set := asn1.RawValue{Tag: asn1.TagSet, IsCompound: true, Bytes: encoded(attributes[0])}
	return raw(encoded([]asn1.RawValue{set}))
}

func newKey() crypto.Signer { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

func signSHA256(key crypto.Signer, tbs []byte) (pkix.AlgorithmIdentifier, []byte) {
	digest := sha256.Sum256(tbs)
	oid := asn1.ObjectIdentifier{1, 2, 840, 10045, 4, 3, 2} // ecdsa-with-SHA256
	if _, ok := key.(*ecdsa.PrivateKey); !ok {
		oid = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 1, 11} // sha256WithRSAEncryption
	}
	return pkix.AlgorithmIdentifier{Algorithm: oid}, must(key.Sign(rand.Reader, digest[:], crypto.SHA256))
}

// issue makes a certificate; without an issuer it signs itself.
func issue(issuer *certificate, s spec) certificate {
	made := certificate{subject: s.subject, key: s.key}
	if made.subject.FullBytes == nil {
		made.subject = named(s.name)
	}
	if made.key == nil {
		made.key = newKey()
	}
	by := issuer
	if by == nil {
		by = &made
	}
	if s.issuer.FullBytes == nil {
		s.issuer = by.subject
	}
	if s.serial == nil {
		s.serial = new(big.Int).SetBytes(append([]byte{1}, must(rand.Int(rand.Reader, big.NewInt(1<<62))).Bytes()...))
	}
	if s.to == 0 {
		s.to = 24 * time.Hour
	}
	if s.from == 0 {
		s.from = -time.Hour
	}
	if s.sign == nil {
		s.sign = signSHA256
	}
	now := time.Now().UTC()
	algorithm, _ := s.sign(by.key, nil)
	tbs := toBeSigned{Version: 2, Serial: s.serial, Algorithm: algorithm, Issuer: s.issuer,
		Validity: validity{now.Add(s.from), now.Add(s.to)}, Subject: made.subject,
		PublicKey: raw(must(x509.MarshalPKIXPublicKey(made.key.Public()))), Extensions: s.says}
	if s.version == 1 {
		tbs.Version, tbs.Extensions = 0, nil
	}
	body := encoded(tbs)
	_, signature := s.sign(by.key, body)
	made.der = encoded(signed{raw(body), algorithm, asn1.BitString{Bytes: signature, BitLength: 8 * len(signature)}})
	return made
}

// --- what certificates say ----------------------------------------------------------------------

func extension(critical bool, value any, id ...int) pkix.Extension {
	return pkix.Extension{Id: id, Critical: critical, Value: encoded(value)}
}

func isCA(pathLength int) pkix.Extension {
	type constraints struct {
		IsCA       bool `asn1:"optional"`
		PathLength int  `asn1:"optional,default:-1"`
	}
	return extension(true, constraints{true, pathLength}, 2, 5, 29, 19)
}

func isNoCA() pkix.Extension { return extension(true, struct{}{}, 2, 5, 29, 19) }

// Bits of a key usage, as they stand in the first byte.
const (
	digitalSignature = 0x80
	keyEncipherment  = 0x20
	keyCertSign      = 0x04
	cRLSign          = 0x02
)

func keyUsage(bits byte) pkix.Extension {
	return extension(true, asn1.BitString{Bytes: []byte{bits}, BitLength: 8}, 2, 5, 29, 15)
}

var (
	serverAuth = asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 3, 1}
	clientAuth = asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 3, 2}
	anyUsage   = asn1.ObjectIdentifier{2, 5, 29, 37, 0}
	oddUsage   = asn1.ObjectIdentifier{1, 2, 3, 4}
)

func usages(ids ...asn1.ObjectIdentifier) pkix.Extension { return extension(false, ids, 2, 5, 29, 37) }

func dnsName(name string) asn1.RawValue {
	return asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: 2, Bytes: []byte(name)}
}

// names is a list of host names; "ip" is 127.0.0.1.
func names(dns ...string) pkix.Extension {
	var list []asn1.RawValue
	for _, name := range dns {
		if name == "ip" {
			list = append(list, asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: 7, Bytes: []byte{127, 0, 0, 1}})
		} else {
			list = append(list, dnsName(name))
		}
	}
	return extension(false, list, 2, 5, 29, 17)
}

func onlyNames(dns string) pkix.Extension {
	type subtree struct{ Base asn1.RawValue }
	type constraints struct {
		Permitted []subtree `asn1:"tag:0"`
	}
	return extension(true, constraints{[]subtree{{dnsName(dns)}}}, 2, 5, 29, 30)
}

func unknown(critical bool) pkix.Extension { return extension(critical, 5, 1, 2, 3, 4) }

func keyID(id string) pkix.Extension { return extension(false, []byte(id), 2, 5, 29, 14) }

func issuerKeyID(id string) pkix.Extension {
	type authority struct {
		ID []byte `asn1:"optional,tag:0"`
	}
	return extension(false, authority{[]byte(id)}, 2, 5, 29, 35)
}
