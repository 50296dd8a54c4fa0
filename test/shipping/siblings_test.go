package shipping

import "testing"

func TestBlueprintsOfAPackageUseEachOtherWithoutABinding(t *testing.T) {
	t.Parallel()
	p := newInstaller(t, "siblings")
	outer := p.blueprint("app", "1") + "  - {id: disk, template: {apiVersion: " + p.group() + "/v1, kind: Disk, metadata: {name: disk}, spec: {}}}"
	p.push("app 1.0.0", outer+"\n---\n"+p.blueprint("disk", "1"))
	p.install("app ^1")
	p.run("kubectl get rgd apps -o jsonpath={.status.permissionClaims}", `"resource":"disks"`)
}
