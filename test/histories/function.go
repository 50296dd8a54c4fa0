package histories

import (
	"context"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
)

// function answers with the claims of the shape "collection". It reads the profile by itself, so krop only sees its answer change.
type function struct{ memory *memory }

// Run implements compose.Functions. The name of the step has the edition.
func (f function) Run(_ context.Context, call *engine.Call) (*engine.Answer, error) {
	suffix, number, _ := strings.Cut(call.Steps[0].Name, "-")
	extra, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		return nil, err
	}
	file, names := fileOf(call.Instance), []string{"always-" + suffix}
	if !file.Dropped && isListed(f.memory.entry(profileKey).object) {
		names = append(names, "optional-"+suffix)
	}
	answer := &engine.Answer{Objects: map[string]engine.DesiredObject{}}
	for _, name := range names {
		object := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "PersistentVolumeClaim"}}
		object.SetName(name)
		object.SetAnnotations(map[string]string{"planted": name, "size": strconv.FormatInt(file.Size+extra, 10)})
		answer.Objects[name] = engine.DesiredObject{Object: object}
	}
	return answer, nil
}
