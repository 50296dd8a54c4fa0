package blueprint_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

func queueKind(gvk schema.GroupVersionKind, fields string) (kro.Kind, error) {
	kind := kro.Kind{GVR: gvk.GroupVersion().WithResource("queues"), Namespaced: true, Hash: engine.HashOf(fields)}
	err := yaml.Unmarshal([]byte(`{type: object, properties: {apiVersion: {type: string}, kind: {type: string},
  metadata: {type: object, properties: {name: {type: string}}}, spec: {type: object, properties: {`+fields+`}}}}`), &kind.Schema)
	return kind, err
}

var fromQueue = strings.Replace(widgets, "spec: {size: string}", "from: {resource: queue, spec: [disk], checksum: CHECKSUM}", 1) + `
  resources:
  - id: queue
    template: {apiVersion: mq.example.org/v1, kind: Queue, metadata: {name: a}}
`

func TestAChangedKindOnlyChangesTheAPIAsAnEditMay(t *testing.T) {
	const disk = "disk: {type: object, properties: {bytes: {type: integer, maximum: 5}}}"
	for name, c := range map[string]struct {
		after      planes
		rejection  string
		changesAPI bool
	}{
		"another field": {after: planes{queue: disk + ", image: {type: string}"}},
		"wider":         {after: planes{queue: strings.Replace(disk, "5", "9", 1)}, changesAPI: true},
		"narrower":      {after: planes{queue: strings.Replace(disk, "5", "3", 1)}, rejection: "breaks existing instances"},
		"a subfield":    {after: planes{queue: strings.Replace(disk, "bytes", "path: {type: string}, bytes", 1)}, rejection: "new subfields: spec.disk.path"},
		"gone":          {after: planes{gone: true}, rejection: "serves no kind Queue"},
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t)
			s.kinds.are(planes{queue: disk})
			_, err := s.tryCreate(t, fromQueue)
			s.create(t, strings.Replace(fromQueue, "CHECKSUM", regexp.MustCompile(`f[0-9a-f]{16}`).FindString(fmt.Sprint(err)), 1))
			s.addInstance(t)
			before := engine.HashOf(s.served(t).CRD)

			c.after.news = name
			s.kinds.are(c.after)
			s.renew() // so that the stored revision is compiled again
			err = s.ensure(t)
			if (err == nil) != (c.rejection == "") || !strings.Contains(fmt.Sprint(err), c.rejection) {
				t.Errorf("got %v, want %q", err, c.rejection)
			}
			if changed := engine.HashOf(s.served(t).CRD) != before; changed != c.changesAPI {
				t.Errorf("the API has changed: %t", changed)
			}
		})
	}
}
