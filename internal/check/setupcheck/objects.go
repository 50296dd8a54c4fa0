package setupcheck

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// These types have the few fields that the check reads of kcp's objects. kcp's own Go types differ between its versions.

type apiExport struct {
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Resources []struct {
			Storage struct {
				Virtual *struct {
					Reference corev1.TypedLocalObjectReference `json:"reference"`
				} `json:"virtual"`
			} `json:"storage"`
		} `json:"resources"`
	} `json:"spec"`
}

type apiBindingList struct {
	Items []apiBinding `json:"items"`
}

type apiBinding struct {
	Spec struct {
		Reference struct {
			Export corev1.LocalObjectReference `json:"export"`
		} `json:"reference"`
	} `json:"spec"`
	Status struct {
		APIExportClusterName string `json:"apiExportClusterName"`
		Phase                string `json:"phase"`
	} `json:"status"`
}

// endpointSlice is what all kinds of endpoint slices have in common.
type endpointSlice struct {
	Status struct {
		Conditions []metav1.Condition `json:"conditions"`
		Endpoints  []endpoint         `json:"endpoints"`
	} `json:"status"`
}

type endpoint struct {
	URL    string `json:"url"`
	Shards struct {
		MatchAll bool `json:"matchAll"`
	} `json:"shards"`
}
