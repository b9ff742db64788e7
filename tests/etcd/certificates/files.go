// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"os"
	"path/filepath"
	"unicode/utf16"
)

// form is a way to save the server's certificate, its key and the CA, and whether etcd serves with them.
type form struct {
	title           string
	isServed        bool
	isMore          bool // kedge serves with them, too
	cert, key, pool []byte
}

func crlf(text []byte) []byte { return bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n")) }

func marked(text []byte) []byte { return append([]byte("\ufeff"), text...) }

// wide is what `>` makes in the PowerShell of Windows.
func wide(text []byte) []byte {
	out := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(string(crlf(text)))) {
		out = append(out, byte(unit), byte(unit>>8))
	}
	return out
}

func forms() (list []form, good client) {
	ca := issue(nil, spec{name: "root", says: []pkix.Extension{isCA(-1), keyUsage(keyCertSign)}})
	between := issue(&ca, spec{name: "between", says: []pkix.Extension{isCA(-1), keyUsage(keyCertSign)}})
	own := issue(&between, spec{name: "server", says: []pkix.Extension{names("ip")}})
	old := issue(&ca, spec{name: "server", key: must(rsa.GenerateKey(rand.Reader, 2048))})
	pool, cert := pemOf("CERTIFICATE", ca.der), pemOf("CERTIFICATE", own.der)
	chain := append(append([]byte(nil), cert...), pemOf("CERTIFICATE", between.der)...)
	pkcs8 := pemOf("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(own.key)))
	sec1 := pemOf("EC PRIVATE KEY", must(x509.MarshalECPrivateKey(own.key.(*ecdsa.PrivateKey))))
	pkcs1 := pemOf("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(old.key.(*rsa.PrivateKey)))
	curve := pemOf("EC PARAMETERS", []byte{6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7})
	join := func(parts ...[]byte) []byte { return bytes.Join(parts, nil) }
	words := []byte("subject=CN = server\nissuer=CN = between\n\n")
	list = []form{
		{"as usual", true, true, chain, pkcs8, pool},
		{"with a key as SEC1", true, true, chain, sec1, pool},
		{"with its curve before the key", true, true, chain, join(curve, sec1), pool},
		{"with a key as PKCS#1", true, true, pemOf("CERTIFICATE", old.der), pkcs1, pool},
		{"with text between the blocks", true, true, join(words, cert, words, pemOf("CERTIFICATE", between.der), words),
			join(words, pkcs8), join(words, pool, words)},
		{"with the key before the certificate, in one file", true, true, join(pkcs8, chain), join(pkcs8, chain), pool},
		{"with the certificate before the key, in one file", true, true, join(chain, pkcs8), join(chain, pkcs8), pool},
		{"with the lines of Windows", true, true, crlf(chain), crlf(pkcs8), crlf(pool)},
		{"without a last line feed", true, true, bytes.TrimSpace(chain), bytes.TrimSpace(pkcs8), bytes.TrimSpace(pool)},
		{"with empty lines in front", true, true, join([]byte("\n\n"), chain), join([]byte("\n\n"), pkcs8), join([]byte("\n\n"), pool)},
		{"with a certificate twice in the CA file", true, true, chain, pkcs8, join(pool, pool)},
		{"with the chain in the wrong order", false, false, join(pemOf("CERTIFICATE", between.der), cert), pkcs8, pool},
		{"with the key of another", false, false, chain, pkcs1, pool},
		{"with a mark of UTF-8 in front", false, true, marked(chain), marked(pkcs8), marked(pool)},
		{"as UTF-16", false, false, wide(chain), wide(pkcs8), wide(pool)},
		{"with an empty CA file", false, false, chain, pkcs8, nil},
		{"with no certificate in the file", false, false, pkcs8, pkcs8, pool},
	}
	return list, client{sends: []certificate{issue(&ca, spec{name: "client", says: []pkix.Extension{usages(clientAuth)}})}}
}

// compareForms starts a server with each of them.
func compareForms(program string, isWanted func(form) bool) (wrong int) {
	list, good := forms()
	for _, f := range list {
		folder := must(os.MkdirTemp("", "certificates"))
		address, stop := serve(program, folder, "--cert-file="+write(folder, "server.crt", f.cert),
			"--key-file="+write(folder, "server.key", f.key), "--trusted-ca-file="+write(folder, "ca.crt", f.pool),
			"--client-cert-auth")
		if isServed := knock(address, good.sends); isServed != isWanted(f) {
			text, _ := os.ReadFile(filepath.Join(folder, "log"))
			fmt.Printf("FAILED  %s: files %s: served: %v\n%.600s\n", filepath.Base(program), f.title, isServed, text[max(0, len(text)-600):])
			wrong++
		}
		stop()
		os.RemoveAll(folder)
	}
	fmt.Printf("%s: %d of %d forms of files as expected\n", filepath.Base(program), len(list)-wrong, len(list))
	return wrong
}
