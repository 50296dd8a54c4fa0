// Command krop serves composed APIs in kcp. It also has commands for users, providers and administrators.
package main

import (
	"errors"
	"fmt"
	"os"

	_ "golang.org/x/crypto/x509roots/fallback" // public authorities, for images that have none in /etc
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/component-base/cli"

	commands "go.opendefense.cloud/krop/internal/cli"
	"go.opendefense.cloud/krop/pkg/apis/wire"
)

func main() {
	command := newRootCommand()
	command.SetContext(genericapiserver.SetupSignalContext())
	if err := cli.RunNoErrOutput(command); err != nil {
		code := 1
		if exit := (*commands.Exit)(nil); errors.As(err, &exit) {
			code, err = exit.Code, exit.Err
		}
		if err != nil {
			for _, problem := range problemsIn(err) {
				fmt.Fprintln(command.ErrOrStderr(), "Error:", wire.HideSecrets(problem.Error()))
			}
		}
		os.Exit(code)
	}
}
