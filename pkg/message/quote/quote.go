// Package quote makes what another server has said fit for a message.
package quote

import (
	"cmp"
	"encoding/base64"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// MaxLength is the most characters of a quote. It holds a few sentences with a link.
const MaxLength = 256

// shortWord is a secret that other words contain by chance.
var shortWord = regexp.MustCompile(`^\w{1,7}$`)

// Text returns one bounded line of printable characters. The secrets are those that the server was sent, and may repeat.
func Text(said string, secrets ...string) string {
	// One secret may be a part of another.
	for _, secret := range slices.SortedFunc(slices.Values(secrets), func(a, b string) int { return cmp.Compare(len(b), len(a)) }) {
		said = without(said, secret)
	}
	words := strings.FieldsFunc(said, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return Shorten(strings.Join(words, " "), MaxLength)
}

func without(said, secret string) string {
	if shortWord.MatchString(secret) {
		return regexp.MustCompile(`\b`+secret+`\b`).ReplaceAllLiteralString(said, "*")
	}
	if secret == "" {
		return said
	}
	return strings.ReplaceAll(said, secret, "*")
}

// SecretsOf returns the secrets in the value of an Authorization header.
func SecretsOf(authorization string) []string {
	scheme, token, _ := strings.Cut(authorization, " ")
	if login, err := base64.StdEncoding.DecodeString(token); err == nil && scheme == "Basic" {
		_, password, _ := strings.Cut(string(login), ":")
		return []string{token, password}
	}
	return []string{token}
}
