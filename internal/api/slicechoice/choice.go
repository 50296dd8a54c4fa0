// Package slicechoice has the flag that chooses the kind of endpoint slice to which krop's exports refer.
package slicechoice

import (
	"cmp"
	"fmt"

	"github.com/spf13/pflag"
)

// Choice is a value of --endpoint-slices. The zero value means Auto.
type Choice string

const (
	// Auto goes by the version of kcp.
	Auto Choice = "auto"
	// Krop is the kind BlueprintEndpointSlice.
	Krop Choice = "krop"
	// Kcp is the kind that kcp has for cached resources.
	Kcp Choice = "kcp"
)

const usage = "Kind of endpoint slice by which kcp finds krop: auto, krop or kcp. Give krop serve and krop bootstrap the same value. " +
	"auto is kcp on kcp v0.32, and krop on later versions, but with several shards an export that works keeps its kind. " +
	"krop is BlueprintEndpointSlice, which v0.32 and early releases of v0.33 resolve only on the provider's shard. " +
	"kcp is kcp's kind for cached resources. After v0.32 it can leak instances: any export that claims their kind may list those of all consumers, without their consent."

// AddFlag defines --endpoint-slices.
func (c *Choice) AddFlag(flags *pflag.FlagSet) { flags.Var(c, "endpoint-slices", usage) }

// Set implements pflag.Value.
func (c *Choice) Set(value string) error {
	switch choice := Choice(value); choice {
	case Auto, Krop, Kcp:
		*c = choice
		return nil
	default:
		return fmt.Errorf("use %s, %s or %s", Auto, Krop, Kcp)
	}
}

// String implements pflag.Value.
func (c *Choice) String() string { return string(cmp.Or(*c, Auto)) }

// Type implements pflag.Value.
func (*Choice) Type() string { return "string" }
