// Command image builds krop's container image as an OCI layout, without Docker: a static binary for each platform, its bill
// of materials and its licences, and nothing below them. With --release it builds all files of a release from the same binaries.
// Two builds of a commit with one version of Go are the same, byte for byte. The playground's archive is an exception: its servers
// are those that this machine has compiled for the tests. It runs in the root of the checkout.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"

	"go.opendefense.cloud/krop/pkg/message/progress"
)

type options struct {
	output, platforms, url string
	release                bool
}

func main() {
	var o options
	flag.StringVar(&o.output, "output", "bin/image", "folder for the OCI layout, or for the release")
	flag.StringVar(&o.platforms, "platforms", "", "what to build for, such as linux/amd64,linux/arm64 (default: all)")
	flag.BoolVar(&o.release, "release", false, "build archives, the chart, a krew manifest and checksums, too")
	flag.StringVar(&o.url, "url", "", "address of the folder in which the archives will be published, for the krew manifest")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := o.build(ctx); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func (o options) build(ctx context.Context) error {
	platforms, err := o.chosenPlatforms()
	if err != nil {
		return err
	}
	scratch, err := os.MkdirTemp("", "krop-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	ctx, stop := progress.Show(ctx, os.Stderr, "Packing the image")
	defer stop()
	binaries, err := compileAll(ctx, scratch, platforms)
	if err != nil {
		return err
	}
	if o.release {
		return (&release{options: o, Info: binaries[0].release, scratch: scratch}).write(ctx, binaries)
	}
	digest, err := writeLayout(o.output, binaries)
	if err == nil {
		fmt.Printf("%s: krop %s, %s\n", o.output, binaries[0].release.Version, digest)
	}
	return err
}
