package apiserver

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
)

// bytesFlag takes a size as a Pod's limits have it, or as a plain number.
type bytesFlag int64

func (b *bytesFlag) Set(text string) error {
	// Numbers come first, since Go's have more forms than those of a quantity.
	if number, err := strconv.ParseInt(text, 0, 64); err == nil {
		*b = bytesFlag(number)
		return nil
	}
	quantity, err := resource.ParseQuantity(text)
	if err != nil || quantity.Sign() < 0 || quantity.CmpInt64(math.MaxInt64) >= 0 {
		return errors.New("must be a size such as 512Mi or 1.5Gi, or a number of bytes")
	}
	*b = bytesFlag(quantity.Value())
	return nil
}

func (b *bytesFlag) String() string { return strconv.FormatInt(int64(*b), 10) }

func (*bytesFlag) Type() string { return "quantity" }

// bytesByIDFlag collects pairs of ID=SIZE, which are repeated or separated by commas.
type bytesByIDFlag map[string]int64

func (m *bytesByIDFlag) Set(text string) error {
	for pair := range strings.SplitSeq(text, ",") {
		id, size, isPair := strings.Cut(pair, "=")
		if !isPair {
			return fmt.Errorf("%q must have the form ID=SIZE", pair)
		}
		var bytes bytesFlag
		if err := bytes.Set(size); err != nil {
			return fmt.Errorf("%q %w", size, err)
		}
		if *m == nil {
			*m = bytesByIDFlag{}
		}
		(*m)[id] = int64(bytes)
	}
	return nil
}

func (m *bytesByIDFlag) String() string {
	pairs := make([]string, 0, len(*m))
	for _, id := range slices.Sorted(maps.Keys(*m)) {
		pairs = append(pairs, fmt.Sprintf("%s=%d", id, (*m)[id]))
	}
	return strings.Join(pairs, ",")
}

func (*bytesByIDFlag) Type() string { return "stringToQuantity" }
