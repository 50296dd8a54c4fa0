package node

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/manual"
)

const backupGuide = "docs/admin/back-up-and-restore.md"

var backupFile = regexp.MustCompile(`/var/lib/krop-backups/\S+\.db`)

// The data volume is lost together with the release. The new installation runs long enough to replace all backups that it may.
func TestAScheduledBackupRestoresALostVolume(t *testing.T) {
	const schedule = "--set backup.interval=5s --set backup.keep=2"
	s := ownSite(t)
	s.install(checkout, schedule)
	admin := newBackupReader(s)
	admin.do("backup.enabled=true")
	b := s.newTenants()
	b.offer(read(t, "examples/project/blueprint.yaml"), "projects.example.org")
	b.order("examples/project/shop.yaml", "shop")
	const objects, uids = "project/shop configmap/shop-settings", "{.items[*].metadata.uid}"
	before := b.consumer.get(objects, uids)
	admin.awaitBackups(2) // the first may have begun before the order

	s.host.run("helm uninstall krop --wait --namespace", s.namespace)
	s.kubectl("delete persistentvolumeclaim -l app.kubernetes.io/name=krop,app.kubernetes.io/instance=krop", timeout)
	s.install(checkout, schedule+" --set backup.enabled=true")
	s.host.await("the storage is empty", "kubectl logs deployment/krop -n", s.namespace)
	admin.awaitBackups(3)

	admin.do("maintenance=true")
	files := backupFile.FindAllString(admin.do("backup --list"), -1)
	_, emptyStorage, _ := strings.Cut(files[len(files)-1], "Z-")
	files = slices.DeleteFunc(files, func(file string) bool { return strings.HasSuffix(file, emptyStorage) })
	if len(files) < 2 {
		t.Fatalf("of the lost volume's backups, only %v are left", files)
	}
	admin.file = files[len(files)-1]
	admin.do("restore /var/lib/krop-backups")
	admin.do("krop_in_pod check")
	admin.do("maintenance=false")

	b.consumer.retry("kubectl get project/shop")
	b.consumer.awaitReady("project/shop")
	expect(t, "the UIDs", b.consumer.get(objects, uids), before)
	admin.retry("krop_in_pod check")
	admin.awaitBackups(2)
	admin.copyAndDeleteTheOldest()
}

// backupReader takes single steps of the guide, in the site's namespace.
type backupReader struct {
	reader
	page manual.Page
	// file takes the place of the guide's backup.
	file string
}

func newBackupReader(s site) *backupReader {
	page, err := manual.Read(backupGuide)
	must(s.t, err)
	r := &backupReader{reader: newReader(s.t), page: page}
	r.ownWords = strings.NewReplacer("--namespace kcp", "--namespace "+s.namespace, "--image=busybox", "--image=node.test/client:1")
	r.prelude += r.commands("krop_in_pod()")
	return r
}

func (r *backupReader) commands(part string) string {
	r.t.Helper()
	text, err := r.page.Find("sh", part)
	must(r.t, err)
	return backupFile.ReplaceAllLiteralString(r.ownWords.Replace(text), r.file)
}

// do runs the first block that has this part.
func (r *backupReader) do(part string) string {
	r.t.Helper()
	output := r.run("{\n" + r.commands(part) + "}")
	r.t.Log(output)
	return output
}

func (r *backupReader) backups() []string {
	return backupFile.FindAllString(r.outputs("krop_in_pod backup --list"), -1)
}

func (r *backupReader) awaitBackups(count int) {
	r.t.Helper()
	var newest string
	for range count + 1 { // the first may be from before
		eventually.Holds(r.t, "there is a new backup", func() bool {
			last := newest
			newest = slices.Max(append(r.backups(), last))
			return newest != last
		})
	}
}

// copyAndDeleteTheOldest expects that one to be of another storage, so that krop leaves it alone.
func (r *backupReader) copyAndDeleteTheOldest() {
	r.file = r.backups()[0]
	r.do("debug")
	r.do("-- cat")
	r.run("krop restore krop.db --data-dir=restored")
	r.do("-- rm")
	if left := r.backups(); len(left) == 0 || slices.Contains(left, r.file) {
		r.t.Errorf("after deleting %s, the backups are %v", r.file, left)
	}
}
