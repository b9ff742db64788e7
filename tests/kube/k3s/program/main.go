// SPDX-License-Identifier: Apache-2.0

//go:build no_cri_dockerd

// The k3s commands that the test runs, each from the unmodified k3s module. The main package of
// k3s also links kubectl and crictl, which would only make the build longer.
package main

import (
	"context"
	"errors"
	"log"
	"os"

	"github.com/k3s-io/k3s/pkg/cli/agent"
	"github.com/k3s-io/k3s/pkg/cli/cert"
	"github.com/k3s-io/k3s/pkg/cli/cmds"
	"github.com/k3s-io/k3s/pkg/cli/etcdsnapshot"
	"github.com/k3s-io/k3s/pkg/cli/secretsencrypt"
	"github.com/k3s-io/k3s/pkg/cli/server"
	"github.com/k3s-io/k3s/pkg/cli/token"
	"github.com/k3s-io/k3s/pkg/configfilearg"

	_ "github.com/k3s-io/k3s/pkg/executor/embed"
)

func main() {
	app := cmds.NewApp()
	app.DisableSliceFlagSeparator = true
	app.Commands = append(app.Commands,
		cmds.NewServerCommand(server.Run),
		cmds.NewAgentCommand(agent.Run),
		cmds.NewTokenCommands(token.Create, token.Delete, token.Generate, token.List, token.Rotate),
		cmds.NewCertCommands(cert.Check, cert.Rotate, cert.RotateCA),
		cmds.NewEtcdSnapshotCommands(etcdsnapshot.Delete, etcdsnapshot.List, etcdsnapshot.Prune,
			etcdsnapshot.Save),
		cmds.NewSecretsEncryptCommands(secretsencrypt.Status, secretsencrypt.Enable,
			secretsencrypt.Disable, secretsencrypt.Prepare, secretsencrypt.Rotate,
			secretsencrypt.Reencrypt, secretsencrypt.RotateKeys))
	err := app.Run(configfilearg.MustParse(os.Args))
	if err != nil && !errors.Is(err, context.Canceled) {
		log.Fatalf("Error: %v", err)
	}
}
