package engine

import (
	"fmt"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// This file names the fields of an instance that its revision does not see, for a condition and a warning. The API has such
// fields after a rollback, and for an instance that lacks the newest revision.

// DescribeIgnoredFields is a message that names the fields; empty if there are none.
func DescribeIgnoredFields(program *Program, instance *unstructured.Unstructured) string {
	fields := IgnoredFields(program, instance)
	if len(fields) == 0 {
		return ""
	}
	return fmt.Sprintf("the instance has revision %d, which does not know %s", program.Revision, Truncated(strings.Join(fields, ", ")))
}

// IgnoredFields returns sorted paths. It leaves out defaults, which every instance has, and which no consumer can remove.
func IgnoredFields(program *Program, instance *unstructured.Unstructured) []string {
	graph := program.Graph
	if graph == nil { // it only tears down
		return nil
	}
	served := graph.NewerAPI()
	if served == nil {
		if program.Schema == nil || program.Schema.Kept == nil {
			return nil
		}
		served = program.CRD
	}
	seen := graph.Seen(instance, program.CRD)
	if len(missingFields(seen, instance)) == 0 {
		return nil // the usual case needs no second schema
	}
	defaulting.Default(seen.Object["spec"], structuralSpecOf(served))
	return missingFields(seen, instance)
}

func missingFields(seen, instance *unstructured.Unstructured) (paths []string) {
	for _, change := range Diff(seen, instance) {
		if len(change.New) > 0 {
			paths = append(paths, change.Path)
		}
	}
	return paths
}

func structuralSpecOf(crd *apiextensionsv1.CustomResourceDefinition) *structuralschema.Structural {
	spec, internal := crd.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"], &apiextensions.JSONSchemaProps{}
	_ = apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(&spec, internal, nil) // it has compiled
	structural, _ := structuralschema.NewStructural(internal)
	return structural
}
