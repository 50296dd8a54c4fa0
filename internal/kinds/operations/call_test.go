package operations

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestARunSaysThatItDropsAnAnnotation(t *testing.T) {
	s := start(t)
	s.answers(returning("{apiVersion: v1, kind: ConfigMap, metadata: {name: note, annotations: {" + v1alpha1.AnnotationGraphRevision + ": '2'}}}"))
	s.create(onRequest + "writes: [{namespace: NS, " + ofConfigMaps + "}]")
	for _, request := range []v1alpha1.RunRequest{{DryRun: true}, anyRun} {
		run := s.run(request)
		s.equal([]any{run.Status.State, len(run.Status.Results)}, []any{v1alpha1.RunSucceeded, 1})
		s.contains(asJSON(run.Status.Results), "is written without "+v1alpha1.AnnotationGraphRevision, `"warning":true`)
	}
	s.equal(s.objects(configMaps)[0].GetAnnotations()[v1alpha1.AnnotationGraphRevision], "")
}
