// SPDX-License-Identifier: Apache-2.0

//go:build provider

// Serves ZITADEL's OpenID provider over TLS. This file only supplies the accounts and the public client "kedge".
// Each argument NAME=GROUP,GROUP adds the account NAME@example.com, whose password is its name.
package main

import (
	"context"
	"flag"
	"log"
	"net/http"
	"slices"
	"strings"

	"github.com/zitadel/oidc/v3/example/server/exampleop"
	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"
)

// accounts maps each name to its groups.
type accounts map[string][]string

func (a accounts) ExampleClientID() string { return "unused" }

func (a accounts) GetUserByUsername(name string) *storage.User { return a.GetUserByID(name) }

func (a accounts) GetUserByID(name string) *storage.User {
	if _, exists := a[name]; !exists {
		return nil
	}
	return &storage.User{ID: name, Username: name, Password: name}
}

type directory struct {
	*storage.Storage
	accounts accounts
}

// SetUserinfoFromRequest selects the claims of an ID token.
func (d directory) SetUserinfoFromRequest(_ context.Context, info *oidc.UserInfo, request op.IDTokenRequest, _ []string) error {
	info.Subject = request.GetSubject()
	if slices.Contains(request.GetScopes(), oidc.ScopeEmail) {
		info.Email, info.EmailVerified = info.Subject+"@example.com", true
	}
	info.AppendClaims("groups", d.accounts[info.Subject])
	return nil
}

func main() {
	issuer := flag.String("issuer", "", "the provider's https URL")
	listen := flag.String("listen", "", "the address to listen on")
	cert := flag.String("cert", "", "the server's certificate")
	key := flag.String("key", "", "the server's key")
	flag.Parse()

	people := accounts{}
	for _, argument := range flag.Args() {
		name, groups, _ := strings.Cut(argument, "=")
		people[name] = strings.FieldsFunc(groups, func(r rune) bool { return r == ',' })
	}
	clients := map[string]*storage.Client{"kedge": storage.NativeClient("kedge", "http://localhost:8000")}
	store := directory{storage.NewStorageWithClients(people, clients), people}
	log.Fatal(http.ListenAndServeTLS(*listen, *cert, *key, exampleop.SetupServer(*issuer, store, nil, false)))
}
