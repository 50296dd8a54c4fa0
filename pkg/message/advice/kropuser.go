package advice

import (
	"fmt"
	"regexp"
	"strconv"
)

const (
	// UnknownUser stands for a user whose server doesn't say its name.
	UnknownUser = "NAME_OF_KROPS_USER"
	// VerbImpersonate is the verb of the one rule that names krop's user as a resource.
	VerbImpersonate = "impersonate"
	// defaultUser is the default of --krop-user.
	defaultUser = "krop"
)

// UserFlag is what krop bootstrap, prepare and manifests need to grant rights to a user, with a space before it.
// It is empty for their default, and for none.
func UserFlag(user string) string {
	if user == "" || user == defaultUser {
		return ""
	}
	return " --krop-user=" + ShellWord(user)
}

// WithFlags completes an error whose fixed text names one of those commands. Each flag has a space before it.
func WithFlags(advice error, flags string) error {
	if flags == "" {
		return advice
	}
	return fmt.Errorf("%w; add%s to that command", advice, flags)
}

var refusal = regexp.MustCompile(`User ("(?:[^"\\]|\\.)*") cannot `)

// RefusedUser is the user that an authorizer's 403 names; empty for other errors, and for nil. A user who may not enter a workspace can't
// ask it for its name.
func RefusedUser(err error) string {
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
