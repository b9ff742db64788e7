// SPDX-License-Identifier: Apache-2.0

// Certificates knocks at a server with some seventy kinds of client certificates, and tells who is let in
// otherwise than by etcd.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"kedge/tests/lib/ports"
)

const patience = 30 * time.Second

func pemOf(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

func pemOfAll(list []certificate) (text []byte) {
	for _, c := range list {
		text = append(text, pemOf("CERTIFICATE", c.der)...)
	}
	return text
}

func write(folder, name string, text []byte) string {
	path := filepath.Join(folder, name)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		panic(err)
	}
	return path
}

// knock tells whether the server lets such a client in.
func knock(address string, sends []certificate) bool {
	shown := tls.Certificate{}
	for _, c := range sends {
		shown.Certificate = append(shown.Certificate, c.der)
		shown.PrivateKey = sends[0].key
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{
		InsecureSkipVerify: true, // it is the server that judges here
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &shown, nil
		},
	}}
	defer transport.CloseIdleConnections()
	answer, err := (&http.Client{Transport: transport, Timeout: patience}).Get("https://" + address + "/version")
	if err != nil {
		return false
	}
	answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}

// serve starts a server, etcd or kedge, and waits until it takes connections.
func serve(program, folder string, flags ...string) (address string, stop func()) {
	address, peer := ports.Address(), "http://"+ports.Address()
	flags = append(flags, "--data-dir="+filepath.Join(folder, "data"), "--listen-client-urls=https://"+address,
		"--advertise-client-urls=https://"+address)
	if filepath.Base(program) == "etcd" {
		flags = append(flags, "--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer,
			"--initial-cluster=default="+peer)
	} else {
		flags = append([]string{"serve"}, flags...)
	}
	log := must(os.Create(filepath.Join(folder, "log")))
	server := exec.Command(program, flags...)
	server.Stderr, server.Stdout = log, log
	if err := server.Start(); err != nil {
		panic(err)
	}
	ended := make(chan struct{})
	go func() {
		_ = server.Wait()
		close(ended)
	}()
	for until := time.Now().Add(patience); time.Now().Before(until); {
		if conn, err := net.Dial("tcp", address); err == nil {
			conn.Close()
			break
		}
		select {
		case <-ended: // it refused to start
			until = time.Time{}
		case <-time.After(20 * time.Millisecond):
		}
	}
	return address, func() {
		_ = server.Process.Kill()
		<-ended
		log.Close()
	}
}

func compare(program string) (wrong int) {
	folder := must(os.MkdirTemp("", "certificates"))
	defer os.RemoveAll(folder)
	list, trusted := clients()
	own := issue(nil, spec{name: "server"})
	address, stop := serve(program, folder,
		"--cert-file="+write(folder, "server.crt", pemOf("CERTIFICATE", own.der)),
		"--key-file="+write(folder, "server.key", pemOf("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(own.key)))),
		"--trusted-ca-file="+write(folder, "ca.crt", pemOfAll(trusted)), "--client-cert-auth")
	defer stop()
	for _, c := range list {
		if isIn := knock(address, c.sends); isIn != c.isIn {
			fmt.Printf("FAILED  %s: a client %s: %s\n", filepath.Base(program), c.title,
				map[bool]string{true: "let in", false: "refused"}[isIn])
			wrong++
		}
	}
	fmt.Printf("%s: %d of %d clients as etcd judges them\n", filepath.Base(program), len(list)-wrong, len(list))
	if wrong == len(list) {
		text, _ := os.ReadFile(filepath.Join(folder, "log"))
		fmt.Println(string(text))
	}
	return wrong
}

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: certificates KEDGE ETCD")
		os.Exit(2)
	}
	kedge, etcd := os.Args[1], os.Args[2]
	wrong := compare(etcd) + compare(kedge) + compareImport(kedge, etcd) +
		compareForms(kedge, func(f form) bool { return f.isMore })
	if os.Getenv("FORMS_OF_ETCD") != "" {
		wrong += compareForms(etcd, func(f form) bool { return f.isServed })
	}
	if wrong > 0 {
		os.Exit(1)
	}
}
