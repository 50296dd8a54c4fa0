package main

import (
	"context"
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"go.opendefense.cloud/krop/pkg/message/progress"
	"go.opendefense.cloud/krop/pkg/version"
)

// chosenPlatforms are sorted, so that the order of the flag changes no file.
func (o options) chosenPlatforms() (platforms []v1.Platform, err error) {
	names := strings.Fields(strings.ReplaceAll(o.platforms, ",", " "))
	if len(names) == 0 {
		names = []string{"linux/amd64", "linux/arm64"}
		if o.release {
			names = append(names, "darwin/amd64", "darwin/arm64", "windows/amd64")
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		system, architecture, _ := strings.Cut(name, "/")
		if system == "" || architecture == "" {
			return nil, fmt.Errorf("%q is no platform: expected a name like linux/amd64", name)
		}
		platforms = append(platforms, v1.Platform{OS: system, Architecture: architecture})
	}
	return platforms, nil
}

// binary is krop, or the playground, for one platform.
type binary struct {
	platform v1.Platform
	file     string
	info     *debug.BuildInfo
	release  version.Info
	// notices has the licences of all that is compiled in.
	notices []byte
}

func compileAll(ctx context.Context, dir string, platforms []v1.Platform) ([]binary, error) {
	stamp, err := exec.CommandContext(ctx, "hack/stamp.sh").Output()
	if err != nil {
		return nil, fmt.Errorf("hack/stamp.sh: %w", err)
	}
	binaries := make([]binary, len(platforms))
	for i, platform := range platforms {
		binaries[i] = binary{platform: platform, file: filepath.Join(dir, platform.OS+"-"+platform.Architecture)}
		end := progress.Step(ctx, fmt.Sprintf("Compiling krop for %s, %d of %d", platform, i+1, len(platforms)))
		if err := binaries[i].compile(ctx, strings.TrimSpace(string(stamp))); err != nil {
			return nil, fmt.Errorf("%s: %w", platform, err)
		}
		end()
	}
	return binaries, nil
}

// build leaves out all paths of this machine.
func (b binary) build(ctx context.Context, command, linkerFlags string) error {
	_, err := b.runGo(ctx, "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w "+linkerFlags, "-o", b.file, command)
	return err
}

func (b *binary) compile(ctx context.Context, stamp string) (err error) {
	if err := b.build(ctx, "./cmd/krop", "-X go.opendefense.cloud/krop/pkg/version.stamp="+stamp); err != nil {
		return err
	}
	if b.info, err = buildinfo.ReadFile(b.file); err != nil {
		return err
	}
	b.release = version.Of(b.info, stamp)
	b.notices, err = b.collectNotices(ctx)
	return err
}

// runGo leaves out cgo, which would need a C library in the image. Neither the modules of tests nor the user's flags affect the result.
func (b binary) runGo(ctx context.Context, args ...string) (string, error) {
	command := exec.CommandContext(ctx, "go", args...)
	command.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+b.platform.OS, "GOARCH="+b.platform.Architecture,
		"GOWORK=off", "GOFLAGS=-mod=readonly", "GOAMD64=v1", "GOARM64=v8.0")
	command.Stderr = os.Stderr
	output, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w", args[0], err)
	}
	return strings.TrimSpace(string(output)), nil
}
