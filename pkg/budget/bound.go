package budget

import (
	"errors"
	"fmt"
	"slices"
)

// Bound is one limit on what a tenant may ask of the server.
type Bound struct {
	// Name of the flag, without dashes; or, of a fixed bound, its name in messages.
	Name string
	// Fixed bounds have no flag: other bounds, or other software, depend on them.
	Fixed bool
	// Of is what is bounded, such as "resources of the blueprint".
	Of string
	// Unit of the limit; empty for numbers.
	Unit string
	// Default limit.
	Default int
	// Most is the highest limit that can be set; 0 if there is none.
	Most int
	// Why is the reason for the default.
	Why string
	// Answer is the HTTP code for whoever exceeds the limit, or what happens instead.
	Answer string
}

var declared []*Bound

// define declares a bound.
func define(bound Bound) *Bound {
	declared = append(declared, &bound)
	return &bound
}

// All returns the bounds in the order of their declaration.
func All() []*Bound { return slices.Clone(declared) }

// named is the bound's name in messages: its flag if it has one.
func (b *Bound) named() string {
	if b.Fixed {
		return b.Name
	}
	return "--" + b.Name
}

// Limits are the values that differ from the defaults. They must not be changed once they are in use.
type Limits map[*Bound]int

// Of returns the limit of a bound.
func (l Limits) Of(b *Bound) int {
	if limit, ok := l[b]; ok {
		return limit
	}
	return b.Default
}

// Check fails with *Over if more is asked for than the limit.
func (l Limits) Check(b *Bound, asked int) error {
	if asked <= l.Of(b) {
		return nil
	}
	return l.Exceeded(b, fmt.Sprint(asked))
}

// More is the error for something that was stopped at the limit, so that nobody knows how much it would have been.
func (l Limits) More(b *Bound) error { return l.Exceeded(b, unknownAmount) }

const unknownAmount = "more"

// Exceeded is the error if what was asked for isn't a number.
func (l Limits) Exceeded(b *Bound, asked string) error {
	return &Over{Bound: b, Limit: l.Of(b), Asked: asked}
}

// Over is the error if a limit is exceeded.
type Over struct {
	*Bound
	Limit int
	// Asked is what was asked for.
	Asked string
}

// Prefix of all messages of Over.
const Prefix = "over budget: "

// Error implements error.
func (o *Over) Error() string {
	unit := ""
	if o.Unit != "" {
		unit = " " + o.Unit
	}
	if o.Asked == unknownAmount {
		return fmt.Sprintf("%s%s: the limit of %d%s is exceeded (%s)", Prefix, o.Of, o.Limit, unit, o.named())
	}
	return fmt.Sprintf("%s%s: %s, at most %d%s are allowed (%s)", Prefix, o.Of, o.Asked, o.Limit, unit, o.named())
}

// IsBusy says whether the request may succeed if it is repeated later.
func IsBusy(err error) bool {
	var over *Over
	return errors.As(err, &over) && over.Answer == Busy
}
