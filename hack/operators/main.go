// Command operators runs the operators of the test bed's host: cert-manager's own controllers, and a stand-in for CloudNativePG.
// It listens on no port, so neither has its webhooks.
package main

import (
	"context"
	"flag"
	"log"

	"golang.org/x/sync/errgroup"
)

func main() {
	kubeconfig := flag.String("kubeconfig", "", "kubeconfig of the host")
	flag.Parse()
	if *kubeconfig == "" {
		log.Fatal("--kubeconfig is required")
	}
	all, ctx := errgroup.WithContext(context.Background())
	all.Go(func() error { return runCertManager(ctx, *kubeconfig) })
	all.Go(func() error { return playCloudNativePG(ctx, *kubeconfig) })
	log.Fatal(all.Wait())
}
