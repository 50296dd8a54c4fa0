// Command operators runs the operators of the test bed's host: cert-manager's own controllers, a stand-in for CloudNativePG, and a
// Crossplane provider. It listens on no port, so none has webhooks.
package main

import (
	"context"
	"flag"
	"log"
	"os"

	"golang.org/x/sync/errgroup"

	"go.opendefense.cloud/krop/hack/operators/sql"
)

func main() {
	flags := flag.NewFlagSet("operators", flag.ExitOnError) // controller-runtime may have a global --kubeconfig
	kubeconfig := flags.String("kubeconfig", "", "kubeconfig of the host")
	state := flags.String("external-state", "", "folder for the external objects of the Crossplane provider, which only runs with it")
	onlyProvider := flags.Bool("only-provider", false, "run no other operator")
	printCRDs := flags.Bool("print-crds", false, "print the provider's CRDs, and exit")
	_ = flags.Parse(os.Args[1:]) // exits on an error
	if *printCRDs {
		if err := sql.WriteCRDs(os.Stdout); err != nil {
			log.Fatal(err)
		}
		return
	}
	if *kubeconfig == "" {
		log.Fatal("--kubeconfig is required")
	}
	all, ctx := errgroup.WithContext(context.Background())
	if *state != "" {
		all.Go(func() error { return sql.Run(ctx, *kubeconfig, *state) })
	}
	if !*onlyProvider {
		all.Go(func() error { return runCertManager(ctx, *kubeconfig) })
		all.Go(func() error { return playCloudNativePG(ctx, *kubeconfig) })
	}
	log.Fatal(all.Wait())
}
