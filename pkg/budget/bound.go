package budget

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/language"
	"golang.org/x/text/message"
)

// Bound is one limit on what a tenant may ask of the server.
type Bound struct {
	// Name of the flag, without dashes; or, of a fixed bound, an identifier.
	Name string
	// Fixed bounds have no flag: other bounds, or other software, depend on them.
	Fixed bool
	// Of is what is bounded, such as "the number of resources in the blueprint".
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

	// advice tells whoever exceeds the limit what to do.
	advice string
}

const tryLater = "Try again later"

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

// Error says which limit is exceeded, and what to do.
func (o *Over) Error() string {
	problem := "exceeds the limit of " + o.amount(o.Limit)
	if asked, err := strconv.Atoi(o.Asked); err == nil {
		problem = fmt.Sprintf("is %s, but the limit is %s", o.amount(asked), o.amount(o.Limit))
	} else if o.Asked != unknownAmount {
		problem += " (" + o.Asked + ")"
	}
	advice := cmp.Or(o.advice, "Ask for less")
	if canBeRaised := !o.Fixed && (o.Most == 0 || o.Limit < o.Most); canBeRaised {
		advice += ", or ask krop's administrator to raise " + o.named()
	}
	return fmt.Sprintf("%s%s %s. %s", Prefix, o.Of, problem, advice)
}

// amount returns a number with the bound's unit, such as "1,000 bytes".
func (b *Bound) amount(number int) string {
	return strings.TrimSpace(message.NewPrinter(language.English).Sprintf("%d %s", number, b.Unit))
}

// IsBusy says whether the request may succeed if it is repeated later.
func IsBusy(err error) bool {
	var over *Over
	return errors.As(err, &over) && over.Answer == Busy
}
