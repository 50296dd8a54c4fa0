package trial

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	shardsPath                = "/apis/core.kcp.io/v1alpha1/shards"
	workspacesPath            = "/apis/tenancy.kcp.io/v1alpha1/workspaces"
	bindingsPath              = "/apis/apis.kcp.io/v1alpha2/apibindings"
	exportsPath               = "/apis/apis.kcp.io/v1alpha2/apiexports"
	cachedResourcesPath       = "/apis/cache.kcp.io/v1alpha1/clustercachedresources"
	cachedResourcesOfV032Path = "/apis/cache.kcp.io/v1alpha1/cachedresources"
	schemasPath               = "/apis/apis.kcp.io/v1alpha1/apiresourceschemas"
	definitionsPath           = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
	namespacesPath            = "/api/v1/namespaces"
	inNamespace               = "/namespaces/" + metav1.NamespaceDefault
)

var blueprintsPath = "/apis/" + v1alpha1.GroupVersion.String() + "/resourcegraphdefinitions"

func configMapsIn(namespace string) string { return namespacesPath + "/" + namespace + "/configmaps" }

// readable is what the trial reads. Its own types have only the fields that it needs: kcp's differ between its versions.
type readable interface {
	corev1alpha1.ShardList | corev1.ConfigMap | metav1.PartialObjectMetadataList | conditioned | workspaceObject | instance | instanceList |
		exportObject | endpointSlice
}

type exportObject struct {
	Spec struct {
		Resources []struct {
			Storage struct {
				Virtual struct {
					Reference corev1.TypedLocalObjectReference `json:"reference"`
				} `json:"virtual"`
			} `json:"storage"`
		} `json:"resources"`
	} `json:"spec"`
}

type endpointSlice struct {
	Status struct {
		Endpoints []endpoint `json:"endpoints"`
	} `json:"status"`
}

type endpoint struct {
	URL    string          `json:"url"`
	Shards json.RawMessage `json:"shards,omitempty"`
}

// conditioned is a blueprint or a binding.
type conditioned struct {
	Status struct {
		Conditions conditions `json:"conditions"`
	} `json:"status"`
}

type workspaceObject struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Cluster string `json:"cluster"`
	} `json:"spec"`
	Status struct {
		Phase      corev1alpha1.LogicalClusterPhaseType `json:"phase"`
		Conditions conditions                           `json:"conditions"`
	} `json:"status"`
}

type instance struct {
	metav1.ObjectMeta `json:"metadata"`
	Status            struct {
		// Record is the name of the child in the provider's workspace.
		Record     string     `json:"record"`
		Conditions conditions `json:"conditions"`
	} `json:"status"`
}

type instanceList struct {
	metav1.ListMeta `json:"metadata"`
	Items           []instance `json:"items"`
}

func (l instanceList) has(name string) bool {
	return slices.ContainsFunc(l.Items, func(item instance) bool { return item.Name == name })
}

type conditions []metav1.Condition

func (all conditions) checkReady(what string) error {
	for _, condition := range all {
		if condition.Type != v1alpha1.ConditionReady {
			continue
		}
		if condition.Status == metav1.ConditionTrue {
			return nil
		}
		return conditions{condition}.notReady(what)
	}
	return all.notReady(what)
}

// notReady is pending, and has the words of the conditions that are not true.
func (all conditions) notReady(what string) error {
	parts := []string{what + " is not ready"}
	for _, condition := range all {
		if condition.Status != metav1.ConditionTrue {
			parts = append(parts, cmp.Or(condition.Message, condition.Reason))
		}
	}
	return pending(errors.New(strings.Join(parts, ": ")))
}
