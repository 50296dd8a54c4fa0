package apiserver_test

import (
	"maps"
	"strings"
	"testing"

	cliflag "k8s.io/component-base/cli/flag"

	"go.opendefense.cloud/krop/pkg/apiserver"
)

func withLimits(args ...string) (*apiserver.Options, error) {
	options, groups := apiserver.NewOptions(), cliflag.NamedFlagSets{}
	options.AddFlags(&groups)
	flags := groups.FlagSet("composition and limits")
	for _, arg := range args {
		name, value, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		if err := flags.Set(name, value); err != nil {
			return nil, err
		}
	}
	return options, nil
}

func TestBudgetsTakeQuantitiesAndNumbers(t *testing.T) {
	for size, want := range map[string]int64{"512Mi": 512 << 20, "1.5Gi": 3 << 29, "2G": 2e9, "536870912": 512 << 20, "0x100000": 1 << 20, "0": 0} {
		options, err := withLimits("--max-memory-per-workspace="+size, "--max-memory-of-workspace=a=1Gi,b=2Gi", "--max-memory-of-workspace=c="+size)
		if err != nil {
			t.Fatalf("%s: %v", size, err)
		}
		if options.MaxMemoryPerWorkspace != want || !maps.Equal(options.MaxMemoryOfWorkspace, map[string]int64{"a": 1 << 30, "b": 2 << 30, "c": want}) {
			t.Errorf("%s: got %d and %v, want %d", size, options.MaxMemoryPerWorkspace, options.MaxMemoryOfWorkspace, want)
		}
	}
}

func TestAWrongBudgetIsExplained(t *testing.T) {
	for arg, want := range map[string]string{
		"--max-memory-per-workspace=512MB": "such as 512Mi",
		"--max-memory-per-workspace=":      "such as 512Mi",
		"--max-memory-per-workspace=-1Gi":  "such as 512Mi",
		"--max-memory-per-workspace=100E":  "such as 512Mi",
		"--max-memory-per-workspace=100Ei": "such as 512Mi",
		"--max-memory-of-workspace=a=1GB":  `"1GB" must be a size`,
		"--max-memory-of-workspace=1Gi":    "ID=SIZE",
	} {
		if _, err := withLimits(arg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", arg, err, want)
		}
	}
}
