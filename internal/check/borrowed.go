package check

import (
	"cmp"
	"fmt"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/advice"
)

// borrowedChild was adopted on the shared host without its consent.
type borrowedChild struct {
	// Export is the API of its instance.
	Export string `json:"export"`
	// Command gives the consent.
	Command string `json:"command"`
}

func (b borrowedChild) String() string {
	return fmt.Sprintf("warning: an instance of %s has borrowed an object of the shared host. It keeps that, but a new order needs the object's consent, "+
		"which also lets krop delete it. To give it, run on the host: %s", b.Export, b.Command)
}

func borrowedIn(instances []*instance) (found []borrowedChild) {
	for _, i := range instances {
		for _, row := range i.Status.Composition.Resources {
			if !row.Borrowed {
				continue
			}
			object := advice.ShellWord(row.Key().GroupResource.String() + "/" + row.Name)
			if row.Namespace != "" {
				object += " -n " + advice.ShellWord(row.Namespace)
			}
			consent := advice.ShellWord(v1alpha1.AnnotationAdoptableBy + "=" + i.export.String())
			found = append(found, borrowedChild{Export: i.export.String(), Command: "kubectl annotate " + object + " " + consent})
		}
	}
	slices.SortFunc(found, func(a, b borrowedChild) int { return cmp.Compare(a.String(), b.String()) })
	return found
}
