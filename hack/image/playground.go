package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"

	"go.opendefense.cloud/krop/pkg/message/progress"
)

// playgroundName is that of the program, of its archive, and of the only folder at the top of that.
const playgroundName = "krop-playground"

var (
	// playgroundPrograms are all that --cluster, --functions and --operators run, apart from krop.
	playgroundPrograms = []string{
		"function-go-templating", "function-patch-and-transform", "kcp", "kube-apiserver", "kube-controller-manager", "kube-scheduler",
		"kubectl", "kwok", "operators", "registry",
	}
	// playgroundData are the files and folders in bin/ that are no programs.
	playgroundData = []string{"kwok-stages.yaml", "operators.crds"}
)

// playground is what its archive is made of.
type playground struct {
	krop, launcher binary
	// servers is a folder that hack/testbed-binaries.sh has filled.
	servers string
}

// addPlayground is for this machine's platform only, since it takes the servers that the tests run.
func (r *release) addPlayground(ctx context.Context, binaries []binary) error {
	const native = runtime.GOOS + "/" + runtime.GOARCH
	i := slices.IndexFunc(binaries, func(b binary) bool { return b.platform.String() == native })
	if i < 0 {
		fmt.Fprintf(os.Stderr, "No playground archive is built, since PLATFORMS leaves out this machine's platform, %s.\n", native)
		return nil
	}
	progress.Step(ctx, "Compiling the playground for "+native)
	p, err := buildPlayground(ctx, binaries[i], r.scratch)
	if err != nil {
		return err
	}
	progress.Step(ctx, "Packing the playground")
	entries, err := p.entries(ctx, tagOf(r.Info))
	if err != nil {
		return err
	}
	_, err = r.pack(playgroundName, runtime.GOOS+"_"+runtime.GOARCH, gzippedTar, inFolder(playgroundName, entries))
	return err
}

func buildPlayground(ctx context.Context, krop binary, scratch string) (playground, error) {
	p := playground{krop, binary{platform: krop.platform, file: filepath.Join(scratch, playgroundName)}, filepath.Join(scratch, "servers")}
	servers := exec.CommandContext(ctx, "hack/testbed-binaries.sh", p.servers, "kcp", "kube", "functions", "registry", "operators")
	servers.Stderr = os.Stderr
	servers.Env = append(os.Environ(), "GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH, "KROP_KCP_BINARIES=")
	if err := servers.Run(); err != nil {
		return p, fmt.Errorf("hack/testbed-binaries.sh: %w", err)
	}
	return p, p.launcher.build(ctx, "./cmd/"+playgroundName, "")
}

// entries have the layout of a clone after make playground, so that the manual fits both.
func (p playground) entries(ctx context.Context, tag string) ([]entry, error) {
	sources, err := readStamped(tag, append([]string{"manifests"}, manual...)...)
	if err != nil {
		return nil, err
	}
	data, err := readEntries(p.servers, playgroundData...)
	if err != nil {
		return nil, err
	}
	programs := []entry{{name: "krop", mode: 0o755, file: p.krop.file}, {name: playgroundName, mode: 0o755, file: p.launcher.file}}
	for _, name := range playgroundPrograms {
		programs = append(programs, entry{name: name, mode: 0o755, file: filepath.Join(p.servers, name)})
	}
	notices, err := p.notices(ctx, programs)
	if err != nil {
		return nil, err
	}
	for _, plugin := range []string{"kubectl-krop", "kubectl_complete-krop"} {
		programs = append(programs, entry{name: plugin, mode: fs.ModePerm, link: "krop"})
	}
	return slices.Concat(sources, inFolder("bin", programs), inFolder("bin", data), []entry{{name: noticesName, mode: 0o644, content: notices}}), nil
}
