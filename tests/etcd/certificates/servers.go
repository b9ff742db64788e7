// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// server is an etcd that `kedge import` reads, and whether etcd's own clients trust it.
type server struct {
	title     string
	isTrusted bool
	shows     []certificate
	refusal   string // what kedge says where it is stricter: gRPC's own verification is not ours to replace
	pool      []certificate
}

func servers() (list []server, trusted []certificate) {
	trust := func(issuer *certificate, s spec) *certificate {
		made := issue(issuer, s)
		trusted = append(trusted, made)
		return &made
	}
	stricter := func(refusal string) { list[len(list)-1].refusal = refusal }
	show := func(title string, isTrusted bool, shows ...certificate) {
		list = append(list, server{title: title, isTrusted: isTrusted, shows: shows})
	}
	ca := func(name string) spec {
		return spec{name: name, says: []pkix.Extension{isCA(-1), keyUsage(keyCertSign)}}
	}
	leaf := func(more ...pkix.Extension) spec {
		return spec{name: "server", says: append([]pkix.Extension{names("ip", "localhost")}, more...)}
	}
	root := trust(nil, ca("root"))
	first, second := trust(nil, ca("twin")), trust(nil, ca("twin"))
	alone := trust(new(issue(nil, ca("unknown root"))), ca("trusted alone"))
	below, between := issue(alone, ca("below alone")), issue(root, ca("between"))
	itself := trust(nil, leaf())

	show("the usual", true, issue(root, leaf(keyUsage(digitalSignature), usages(serverAuth))))
	show("that says nothing of its use", true, issue(root, leaf()))
	show("for keyEncipherment alone", true, issue(root, leaf(keyUsage(keyEncipherment))))
	show("for any use", true, issue(root, leaf(usages(anyUsage))))
	stricter("it is a server certificate")
	show("for clients alone", false, issue(root, leaf(usages(clientAuth))))
	show("with an RSA key of 1024 bits", true,
		issue(root, spec{name: "server", key: must(rsa.GenerateKey(rand.Reader, 1024)), says: leaf().says}))
	stricter("2048 bits")
	show("of an authority that nobody trusts", false, issue(new(issue(nil, ca("stranger"))), leaf()))
	show("that has expired", false, issue(root, spec{from: -2 * time.Hour, to: -time.Hour, says: leaf().says}))
	show("with another address", false, issue(root, spec{name: "server", says: []pkix.Extension{names("localhost")}}))
	show("with its address as its common name alone", false, issue(root, spec{name: "127.0.0.1"}))
	show("of the first of two authorities with one name", true, issue(first, leaf()))
	show("of the second of two authorities with one name", true, issue(second, leaf()))
	stricter("several CAs with the same name")
	show("of the second one, which is given alone", true, issue(second, leaf()))
	list[len(list)-1].pool = []certificate{*second}
	show("of an authority in between that is trusted without its root", true, issue(alone, leaf()))
	show("two steps below it", true, issue(&below, leaf()), below)
	show("with the authority in between", true, issue(&between, leaf()), between)
	show("without the authority in between", false, issue(&between, leaf()))
	show("that is trusted itself", true, *itself)
	show("that is trusted itself, of an authority that is not", true, *trust(new(issue(nil, ca("nobody"))), leaf()))
	return list, trusted
}

// goTrusts asks as etcd's clients do.
func goTrusts(address string, pool []byte) bool {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pool)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	defer transport.CloseIdleConnections()
	answer, err := (&http.Client{Transport: transport, Timeout: patience}).Get("https://" + address + "/version")
	if err == nil {
		answer.Body.Close()
	}
	return err == nil
}

// compareImport has kedge import from an etcd that shows one certificate after the other: it reads its files anew
// for each connection.
func compareImport(kedge, etcd string) (wrong int) {
	folder := must(os.MkdirTemp("", "certificates"))
	defer os.RemoveAll(folder)
	list, trusted := servers()
	show := func(chain []certificate) {
		write(folder, "server.crt", pemOfAll(chain))
		write(folder, "server.key", pemOf("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(chain[0].key))))
	}
	show(list[0].shows)
	address, stop := serve(etcd, folder, "--cert-file="+filepath.Join(folder, "server.crt"),
		"--key-file="+filepath.Join(folder, "server.key"))
	defer stop()
	for _, s := range list {
		show(s.shows)
		if s.pool == nil {
			s.pool = trusted
		}
		ca := write(folder, "ca.crt", pemOfAll(s.pool))
		isTrusted := goTrusts(address, pemOfAll(s.pool))
		if isTrusted != s.isTrusted {
			fmt.Printf("FAILED  etcd's clients judge otherwise: a server %s\n", s.title)
			wrong++
		}
		made := filepath.Join(folder, "imported")
		text, err := exec.Command(kedge, "import", "--endpoints=https://"+address, "--cacert="+ca, "--data-dir="+made).CombinedOutput()
		os.RemoveAll(made)
		isAsSaid := (err == nil) == isTrusted
		if s.refusal != "" {
			isAsSaid = err != nil && strings.Contains(string(text), s.refusal)
		}
		if !isAsSaid {
			fmt.Printf("FAILED  kedge import: a server %s: %s\n", s.title, text)
			wrong++
		}
	}
	fmt.Printf("kedge import: %d of %d servers as expected\n", len(list)-wrong, len(list))
	return wrong
}
