package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/internal/install"
)

func newCertificatesCommand() *cobra.Command {
	var kcpURL, kropURL string
	command := &cobra.Command{
		Use:     "certificates FOLDER",
		Short:   "Create certificates and kubeconfigs for trying kcp and krop",
		GroupID: "administrators",
		Long: `Create the certificates, keys and kubeconfigs for a new kcp and its krop. If one of the files exists, nothing
is changed. They are valid for a year. In production, use cert-manager or an authority of your own.

  serving-ca.crt        kcp's --shard-virtual-workspace-ca-file
  client-ca.crt         --client-ca-file of kcp and krop
  requestheader-ca.crt  kcp's --requestheader-client-ca-file
  kcp.crt, krop.crt     --tls-cert-file of each
  kcp-shard.crt         kcp's --shard-client-cert-file, with krop's --shard-names=kcp-shard
  kcp-forwarder.crt     kcp's --virtual-resource-endpoint-client-cert-file, if it has that flag
  krop-proxy.crt        krop's --proxy-client-cert-file
  prometheus.crt        for reading metrics, with krop's --monitoring-names=prometheus
  admin.kubeconfig      for krop bootstrap, and for you
  krop.kubeconfig       for krop serve`,
		Example: `  krop certificates certs --kcp-url=https://localhost:6443 --external-url=https://localhost:7443`,
		Args:    cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			if err := install.WriteCertificates(args[0], kcpURL, kropURL); err != nil {
				return err
			}
			_, err := fmt.Fprintf(command.OutOrStdout(), "Created certificates and kubeconfigs in %s. Start kcp with them, then run krop bootstrap.\n", args[0])
			return err
		},
	}
	flags := command.Flags()
	flags.StringVar(&kcpURL, "kcp-url", "", "https://host:port of kcp, or of its front-proxy (required)")
	flags.StringVar(&kropURL, "external-url", "", "https://host:port at which kcp's shards reach krop (required)")
	return command
}
