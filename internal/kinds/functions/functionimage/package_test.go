package functionimage

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// A function package is an image whose entry point is the program. It gets no arguments, so the pod has to fit its defaults.
func TestEndToEndThePodFitsTheDefaultsOfCrossplanesFunctions(t *testing.T) {
	container := (&site{function: &v1alpha1.Function{}}).container()
	if len(container.Command)+len(container.Args) > 0 || container.Env[0].Value != container.VolumeMounts[0].MountPath {
		t.Errorf("the container is %+v", container)
	}
	for _, program := range []testbed.FunctionProgram{testbed.GoTemplating, testbed.PatchAndTransform} {
		help, err := exec.CommandContext(t.Context(), "../../../../bin/"+string(program), "--help").Output()
		must(t, err)
		for _, want := range []string{fmt.Sprintf(`--address=":%d"`, container.Ports[0].ContainerPort), `--network="tcp"`, "($" + container.Env[0].Name + ")"} {
			if !strings.Contains(string(help), want) {
				t.Errorf("%s has no %s:\n%s", program, want, help)
			}
		}
	}
	if byImport := "registry.example.com:5000/team/function-render:v1.0.0@sha256:" + fmt.Sprintf("%064d", 0); !pinned.MatchString(byImport) {
		t.Errorf("%s is rejected", byImport)
	}
}
