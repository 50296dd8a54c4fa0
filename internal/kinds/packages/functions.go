package packages

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// suffixLength makes the versions of one Function differ.
const suffixLength = 8

// nameOfFunction gives a new version of a Function another name, since Functions are immutable. The blueprints that name it change too,
// so instances get it by a rollout. The same lets two packages have different versions under one name.
func (in *installation) nameOfFunction(function *unstructured.Unstructured) string {
	name, version := function.GetName(), versionOf(function)
	suffixed := withVersion(name, version)
	live, first := in.live[objectKey{kindFunction, name}], in.item(objectKey{kindFunction, name})
	if in.live[objectKey{kindFunction, suffixed}] != nil || live != nil && versionOf(live) != version ||
		first != nil && versionOf(first.object) != version {
		return suffixed
	}
	return name
}

func versionOf(function *unstructured.Unstructured) string {
	spec := specOf(function)
	return engine.HashOf([]string{textAt(spec, "address"), textAt(spec, "image"), textAt(spec, "host")})
}

func withVersion(name, version string) string {
	return strings.TrimRight(name[:min(len(name), validation.DNS1123SubdomainMaxLength-suffixLength-1)], ".-") + "-" + version[len(version)-suffixLength:]
}

// otherVersionsOf finds a package's Function under the names of its other versions. A deleted Package may have left these, so
// status.objects need not list them.
func (in *installation) otherVersionsOf(function *unstructured.Unstructured, pin v1alpha1.PinnedPackage) (rows []v1alpha1.PackageObject) {
	for key, live := range in.live {
		if isVersionOf(function.GetName(), live) && packageOf(live) == pin.Name && versionOf(live) != versionOf(function) {
			rows = append(rows, v1alpha1.PackageObject{Kind: key.kind, Name: key.name, Package: pin.Name})
		}
	}
	slices.SortFunc(rows, func(a, b v1alpha1.PackageObject) int { return strings.Compare(a.Name, b.Name) })
	return rows
}

// isVersionOf says whether a Function has a name, with or without the suffix of its version.
func isVersionOf(name string, function *unstructured.Unstructured) bool {
	return function.GetKind() == kindFunction && (function.GetName() == name || function.GetName() == withVersion(name, versionOf(function)))
}

// imageOf is the repository of a Function's image; empty if it has an address.
func imageOf(function *unstructured.Unstructured) string {
	repository, _ := artifact.SplitReference(textAt(specOf(function), "image"))
	return repository
}

// predecessorOf finds the version of a Function that the Package uses, or else the newest. name is the one in the package. A publisher
// must not get the settings of another's Function by choosing its name, so one that is only shared counts for the same repository alone.
func (in *installation) predecessorOf(it *item, name string) *unstructured.Unstructured {
	var used, unused []*unstructured.Unstructured
	for key, live := range in.live {
		if !isVersionOf(name, live) || key == it.objectKey || packageOf(live) == "" {
			continue
		}
		switch isOwn := packageOf(live) == it.from.Name && in.owns(key); {
		case in.uses(live) && (isOwn || imageOf(live) == imageOf(it.object)):
			used = append(used, live)
		case isOwn:
			unused = append(unused, live)
		}
	}
	newestFirst := func(a, b *unstructured.Unstructured) int {
		return cmp.Or(b.GetCreationTimestamp().Compare(a.GetCreationTimestamp().Time), cmp.Compare(b.GetName(), a.GetName()))
	}
	slices.SortFunc(used, newestFirst)
	slices.SortFunc(unused, newestFirst)
	return cmp.Or(slices.Concat(used, unused)...)
}

// uses says whether a live object of the Package calls a Function.
func (in *installation) uses(function *unstructured.Unstructured) bool {
	for _, live := range in.live {
		if hasPackage(in.pins, packageOf(live)) && needs(live, function) {
			return true
		}
	}
	return false
}
