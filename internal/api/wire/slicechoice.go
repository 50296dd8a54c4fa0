package wire

import (
	"cmp"
	"fmt"

	"github.com/spf13/pflag"
)

// SliceChoice is a value of --endpoint-slices: the kind of slice to which krop's exports refer. The zero value means SliceAuto.
type SliceChoice string

const (
	// SliceAuto goes by the version of kcp.
	SliceAuto SliceChoice = "auto"
	// SliceKrop is the kind BlueprintEndpointSlice.
	SliceKrop SliceChoice = "krop"
	// SliceKcp is the kind that kcp has for cached resources.
	SliceKcp SliceChoice = "kcp"
)

const sliceUsage = "Kind of endpoint slice by which kcp finds krop: auto, krop or kcp. Give krop serve and krop bootstrap the same value. " +
	"auto is kcp on kcp v0.32, and krop on later versions, but with several shards an export that works keeps its kind. " +
	"krop is BlueprintEndpointSlice, which v0.32 and early releases of v0.33 resolve only on the provider's shard. " +
	"kcp is kcp's kind for cached resources. After v0.32 it can leak instances: any export that claims their kind may list those of all consumers, without their consent."

// AddFlag defines --endpoint-slices.
func (c *SliceChoice) AddFlag(flags *pflag.FlagSet) { flags.Var(c, "endpoint-slices", sliceUsage) }

// Set implements pflag.Value.
func (c *SliceChoice) Set(value string) error {
	switch choice := SliceChoice(value); choice {
	case SliceAuto, SliceKrop, SliceKcp:
		*c = choice
		return nil
	default:
		return fmt.Errorf("use %s, %s or %s", SliceAuto, SliceKrop, SliceKcp)
	}
}

// String implements pflag.Value.
func (c *SliceChoice) String() string { return string(cmp.Or(*c, SliceAuto)) }

// Type implements pflag.Value.
func (*SliceChoice) Type() string { return "string" }
