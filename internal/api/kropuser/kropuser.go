// Package kropuser names krop's user in advice. krop bootstrap, prepare and manifests grant rights to the user "krop", unless a flag
// names another.
package kropuser

import (
	"fmt"
	"regexp"
	"strconv"

	"go.opendefense.cloud/krop/internal/api/shell"
)

const (
	// Unknown stands for a user whose server doesn't say its name.
	Unknown = "NAME_OF_KROPS_USER"
	// Impersonate is the verb of the one rule that names krop's user as a resource.
	Impersonate = "impersonate"
	// defaultName is the default of --krop-user.
	defaultName = "krop"
)

// Flag is what those commands need for a user, with a space before it. It is empty for their default, and for none.
func Flag(user string) string {
	if user == "" || user == defaultName {
		return ""
	}
	return " --krop-user=" + shell.Word(user)
}

// WithFlags completes an error whose fixed text names one of those commands. Each flag has a space before it.
func WithFlags(advice error, flags string) error {
	if flags == "" {
		return advice
	}
	return fmt.Errorf("%w; add%s to that command", advice, flags)
}

var refusal = regexp.MustCompile(`User ("(?:[^"\\]|\\.)*") cannot `)

// RefusedIn is the user that an authorizer's 403 names; empty for other errors, and for nil. A user who may not enter a workspace can't
// ask it for its name.
func RefusedIn(err error) string {
	if err == nil {
		return ""
	}
	match := refusal.FindStringSubmatch(err.Error())
	if match == nil {
		return ""
	}
	user, _ := strconv.Unquote(match[1]) // empty if it fails
	return user
}
