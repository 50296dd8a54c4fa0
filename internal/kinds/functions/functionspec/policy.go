// Package functionspec checks the settings of a Function's pods, by themselves and against what the owner of a host allows.
package functionspec

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// Policy is what the owner of a host allows. The zero value allows no egress, and any resources.
type Policy struct {
	Egress                 dialer.AllowList
	MaxRequests, MaxLimits corev1.ResourceList
}

func defaultRequests() corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: resource.MustParse("64Mi")}
}

func defaultLimits() corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("2"), corev1.ResourceMemory: resource.MustParse("1Gi")}
}

// ParsePolicy reads the administrator's flags. A bound that they leave out is what a Function gets by default.
func ParsePolicy(egress []string, maxRequests, maxLimits map[string]string) (policy Policy, err error) {
	if policy.Egress, err = dialer.ParseNetworks(egress); err != nil {
		return policy, fmt.Errorf("--function-egress has an invalid entry: %w", err)
	}
	if policy.MaxRequests, err = parseBounds(maxRequests, defaultRequests()); err != nil {
		return policy, fmt.Errorf("--function-max-requests: %w", err)
	}
	if policy.MaxLimits, err = parseBounds(maxLimits, defaultLimits()); err != nil {
		return policy, fmt.Errorf("--function-max-limits: %w", err)
	}
	return policy, nil
}

func parseBounds(given map[string]string, bounds corev1.ResourceList) (_ corev1.ResourceList, err error) {
	for _, key := range slices.Sorted(maps.Keys(given)) {
		name := corev1.ResourceName(key)
		if _, isKnown := bounds[name]; !isKnown {
			return nil, fmt.Errorf("%q is neither cpu nor memory", key)
		}
		if bounds[name], err = parseQuantity(name, given[key]); err != nil {
			return nil, fmt.Errorf("%s: %w", key, err)
		}
	}
	return bounds, nil
}

// plainQuantity has no exponent, and nothing that a host would round.
var plainQuantity = regexp.MustCompile(`^[0-9]{1,15}(m|(\.[0-9]{1,3})?([kMGT]|[KMGT]i)?)$`)

// parseQuantity rejects 0, which as a limit means none.
func parseQuantity(of corev1.ResourceName, text string) (resource.Quantity, error) {
	if of == corev1.ResourceMemory && strings.HasSuffix(text, "m") {
		return resource.Quantity{}, errors.New("m means thousandths of a byte: write Mi or M")
	}
	if plainQuantity.MatchString(text) {
		if quantity, err := resource.ParseQuantity(text); err == nil && quantity.Sign() > 0 {
			return quantity, nil
		}
	}
	return resource.Quantity{}, errors.New("expected a quantity above 0, such as 500m or 2 for cpu, and 512Mi for memory")
}
