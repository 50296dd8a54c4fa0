package cli

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func checkDryRun(flag string) error {
	if !slices.Contains([]string{"none", "client", "server"}, flag) {
		return fmt.Errorf("--dry-run: %q is unknown; use none, client or server", flag)
	}
	return nil
}

// dryRunOption is for requests.
func dryRunOption(flag string) []string {
	if flag == "server" {
		return []string{metav1.DryRunAll}
	}
	return nil
}
