package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/printers"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var (
	packageKind      = v1alpha1.GroupVersion.WithKind("Package")
	packageResources = v1alpha1.GroupVersion.WithResource("packages")
)

// namesPackage says whether the arguments are like package/NAME or package NAME.
func namesPackage(args []string) bool {
	resource, _, _ := strings.Cut(strings.ToLower(args[0]), "/")
	resource, _, _ = strings.Cut(resource, ".")
	return resource == "package" || resource == packageResources.Resource
}

func installedPackage(kubectl *genericclioptions.ConfigFlags, args []string) (*v1alpha1.Package, error) {
	installed, _, err := findPackage(kubectl, args)
	return installed, err
}

func findPackage(kubectl *genericclioptions.ConfigFlags, args []string) (*v1alpha1.Package, resource.RESTClient, error) {
	found, _, err := find(kubectl, args)
	if err != nil {
		return nil, nil, err
	}
	if len(found) != 1 {
		return nil, nil, fmt.Errorf("name one Package: there are %d", len(found))
	}
	object, _ := found[0].Object.(*unstructured.Unstructured)
	if object == nil || object.GroupVersionKind() != packageKind {
		return nil, nil, fmt.Errorf("%s is not a Package of krop", found[0].ObjectName())
	}
	installed := &v1alpha1.Package{}
	return installed, found[0].Client, runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, installed)
}

func writePackage(ctx context.Context, request *rest.Request) (*v1alpha1.Package, error) {
	answer, written := &unstructured.Unstructured{}, &v1alpha1.Package{}
	if err := request.Do(ctx).Into(answer); err != nil {
		return nil, err
	}
	return written, runtime.DefaultUnstructuredConverter.FromUnstructured(answer.Object, written)
}

func rollBackPackage(command *cobra.Command, kubectl *genericclioptions.ConfigFlags, args []string, to int64, consents consentFlags) error {
	installed, client, err := findPackage(kubectl, args)
	if err != nil {
		return err
	}
	target, err := packageRollbackTarget(installed, to)
	if err != nil {
		return err
	}
	request, err := consents.packageRequest(client, installed, v1alpha1.AnnotationRollbackTo, strconv.FormatInt(target.Number, 10))
	if err != nil {
		return err
	}
	after, err := writePackage(command.Context(), request)
	if err != nil {
		return err
	}
	result := "rolled back"
	if after.Status.Pending != nil {
		result = "waits for other Packages to roll back"
	}
	_, err = fmt.Fprintf(command.OutOrStdout(), "package/%s %s to the content of revision %d: %s\n", installed.Name, result, target.Number, versionsIn(target))
	return err
}

// packageRollbackTarget by default undoes the Package's own last change. If another Package has caused the current revision, that is the
// latest one with another version of the package itself. A Package that waits for others returns to what is installed.
func packageRollbackTarget(installed *v1alpha1.Package, to int64) (*v1alpha1.PackageRevision, error) {
	revisions := installed.Status.Revisions
	changes := slices.CompactFunc(slices.Clone(revisions), haveSameContent) // a new Secret or key is nothing to roll back
	switch {
	case to != 0:
	case installed.Status.Pending != nil:
		to = installed.Status.Revision
	case len(changes) > 1 && endsWithOwnChange(changes):
		change := slices.IndexFunc(revisions, func(r v1alpha1.PackageRevision) bool { return r.Number == changes[len(changes)-1].Number })
		return &revisions[change-1], nil
	}
	for i, revision := range slices.Backward(revisions) {
		if revision.Number == to || to == 0 && revision.Root().Digest != installed.Status.Current().Root().Digest {
			return &revisions[i], nil
		}
	}
	switch {
	case to != 0:
		return nil, fmt.Errorf("there is no revision %d: see krop rollout history package/%s", to, installed.Name)
	case len(revisions) < 2:
		return nil, fmt.Errorf("package/%s has no earlier revision", installed.Name)
	default:
		return &revisions[len(revisions)-2], nil
	}
}

// endsWithOwnChange is true for an edit or an upgrade, which have no cause, and for a return to earlier versions.
func endsWithOwnChange(revisions []v1alpha1.PackageRevision) bool {
	last := revisions[len(revisions)-1]
	return last.Cause == "" || slices.ContainsFunc(revisions[:len(revisions)-1], func(earlier v1alpha1.PackageRevision) bool {
		return haveSameContent(earlier, last)
	})
}

func haveSameContent(a, b v1alpha1.PackageRevision) bool {
	return slices.EqualFunc(a.Packages, b.Packages, func(a, b v1alpha1.PinnedPackage) bool { return a.Digest == b.Digest })
}

func printPackageHistory(out io.Writer, kubectl *genericclioptions.ConfigFlags, args []string, number int64) error {
	installed, err := installedPackage(kubectl, args)
	if err != nil {
		return err
	}
	if number != 0 {
		revision, err := packageRollbackTarget(installed, number)
		if err != nil {
			return err
		}
		return printYAML(out, revision)
	}
	table := printers.GetNewTabWriter(out)
	fmt.Fprintln(table, "REVISION\tAGE\tPACKAGES\tCAUSE")
	for _, revision := range slices.Backward(installed.Status.Revisions) {
		fmt.Fprintf(table, "%d\t%s\t%s\t%s\n", revision.Number, duration.HumanDuration(metav1.Now().Sub(revision.Created.Time)), versionsIn(&revision), revision.Cause)
	}
	return table.Flush()
}

// versionsIn begins with the package itself.
func versionsIn(revision *v1alpha1.PackageRevision) string {
	var versions []string
	for _, pin := range slices.Backward(revision.Packages) {
		versions = append(versions, pin.Name+" "+pin.Version)
	}
	return strings.Join(versions, ", ")
}
