package claimscope

import "k8s.io/apimachinery/pkg/labels"

// TrustingWatch is the selector of a list that may lack objects while the consumer changes their claim. It takes one request instead of
// three, since the watch of bindings says whether the claim is applied. Nothing may be deleted because of such a list.
type TrustingWatch struct{ labels.Selector }
