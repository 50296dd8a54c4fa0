package shipping

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
)

func TestLongAGraphThatCannotBeResolvedIsRejectedWithItsChains(t *testing.T) {
	t.Parallel()
	p := newInstaller(t, "chains")
	p.publish("disk 1.0.0")
	p.publish("disk 2.0.0")
	p.publish("cache 1.0.0", "disk ^1")
	p.publish("queue 1.0.0", "disk ^2")
	p.publish("shop 1.0.0", "cache ^1", "queue ^1")
	p.publish("hen 1.0.0", "egg ^1")
	p.publish("egg 1.0.0", "hen ^1")
	p.publish("early 1.0.0", "disk ^3")
	p.publish("lonely 1.0.0", "nobody ^1")

	unchanged := p.unchanged()
	for wanted, chains := range map[string][]string{
		"shop ^1":   {"shop 1.0.0 -> cache 1.0.0 -> disk ^1", "shop 1.0.0 -> queue 1.0.0 -> disk ^2"},
		"hen ^1":    {"hen 1.0.0 -> egg 1.0.0 -> hen"},
		"early ^1":  {"early 1.0.0 -> disk ^3", "2.0.0"},
		"lonely ^1": {"lonely 1.0.0 -> nobody ^1"},
		"disk ^4":   {"disk ^4", "1.0.0"},
	} {
		p.submit(p.spec(wanted)).is(t, http.StatusUnprocessableEntity, chains...)
	}
	unchanged()

	// The ranges of the workspace's other Packages count too.
	p.install("cache ^1")
	unchanged = p.unchanged()
	p.submit(p.spec("queue ^1")).is(t, http.StatusUnprocessableEntity, "cache 1.0.0 -> disk ^1", "queue 1.0.0 -> disk ^2")
	unchanged()
}

func TestLongARangeGetsTheHighestVersionOnAllPagesAndKeepsIt(t *testing.T) {
	t.Parallel()
	p := newInstaller(t, "pages")
	for version := range strings.FieldsSeq("0.1.0 1.0.0 1.1.0 1.2.0 1.3.0 1.4.0 1.5.0 1.6.0-rc.1 2.0.0") {
		p.publish("disk " + version)
	}
	p.publish("shop 1.0.0", "disk ^1")
	p.install("shop ^1")
	p.has("shop", "disk 1.5.0, shop 1.0.0")
	contains(t, read(t, p.registry.LogFile()), "/v2/disk/tags/list?last=1.4.0")

	// Neither a new version nor a moved tag reaches a Package whose spec stays.
	unchanged := p.unchanged()
	p.publish("disk 1.7.0")
	p.push("shop 1.0.0", p.blueprint("shop", "replaced"), "disk ^1")
	p.run("kubectl label package shop team=retail")
	p.install("shop ^1")
	unchanged()
}

func TestLongADamagedPackageChangesNothing(t *testing.T) {
	t.Parallel()
	p := newInstaller(t, "damage")
	p.publish("shop 1.0.0")
	p.install("shop 1.0.0")
	disk := p.publish("disk 1.0.0")
	p.publish("shop 1.1.0", "disk ^1")
	layer := p.registry.BlobFile(sha256Of(disk.Layer))

	unchanged := p.unchanged()
	for _, content := range [][]byte{
		append([]byte{^disk.Layer[0]}, disk.Layer[1:]...),
		disk.Layer[:len(disk.Layer)/2],
		append(disk.Layer[:len(disk.Layer):len(disk.Layer)], make([]byte, 8<<20)...),
	} {
		must(t, os.WriteFile(layer, content, 0o600))
		p.submit(p.spec("shop 1.1.0")).is(t, http.StatusUnprocessableEntity, "disk", "damaged")
	}
	must(t, os.WriteFile(layer, disk.Layer, 0o600))
	p.push("shop 1.2.0", strings.Replace(p.blueprint("shop", "1.2.0"), "schema.metadata.name", "schema.spec.nothing", 1), "disk ^1")
	p.submit(p.spec("shop 1.2.0")).is(t, http.StatusUnprocessableEntity, "shops", "nothing")
	unchanged()

	p.install("shop 1.1.0")
	p.has("shop", "disk 1.0.0, shop 1.1.0")
}

func sha256Of(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }
