package tutorials

import (
	"os"
	"path/filepath"
	"testing"
)

// checkVolumes sees a claim on the playground's host bind and grow, and its volume go with it.
func checkVolumes(t *testing.T, dir string) {
	t.Helper()
	r := newReader(t, dir)
	must(t, os.WriteFile(filepath.Join(r.home, "state"), nil, 0o600))
	must(t, os.CopyFS(r.home, os.DirFS("testdata")))
	for _, line := range []string{
		`export KUBECONFIG=.playground/host.kubeconfig`,
		`kubectl apply -f ~/volumes.yaml`,
		`kubectl wait statefulset/disks --for=jsonpath={.status.readyReplicas}=1`,
		`kubectl wait pvc/data-disks-0 --for=jsonpath={.status.phase}=Bound`,
		`volume=pv/$(kubectl get pvc/data-disks-0 -o jsonpath={.spec.volumeName})`,
		`kubectl patch pvc/data-disks-0 -p '{"spec": {"resources": {"requests": {"storage": "2Gi"}}}}'`,
		`kubectl wait pvc/data-disks-0 --for=jsonpath={.status.capacity.storage}=2Gi`,
		`kubectl wait $volume --for=jsonpath={.spec.capacity.storage}=2Gi`,
		`kubectl delete statefulset/disks --cascade=foreground`,
		`kubectl delete pvc/data-disks-0`,
		`kubectl wait $volume --for=delete`,
	} {
		if printed := r.run(line); len(r.failed) > 0 {
			t.Fatalf("%s: %s", line, printed)
		}
	}
}
