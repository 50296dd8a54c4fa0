// Package resolve chooses one version of each package that a package needs. It is a pure function of tags and headers.
package resolve

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"
)

// maxVersionLength is that of a tag. It also keeps ranges cheap to parse and to compare.
const maxVersionLength = 128

var digestPattern = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)

// Requirement asks for a package.
type Requirement struct {
	Name string `json:"name"`
	// Version is a range of semantic versions, or a digest. Empty means any version that is no prerelease.
	Version string `json:"version"`
}

// Release is one version of a package.
type Release struct {
	Name, Version, Digest string
	DependsOn             []Requirement
}

// IsDigest says whether a requirement's version is a digest.
func IsDigest(version string) bool { return digestPattern.MatchString(version) }

// CheckRange fails unless the text can be a requirement's version.
func CheckRange(text string) error {
	_, err := parseRange(text)
	return err
}

// ParseVersion accepts the versions that can be tags: all three numbers, no "v" and no build metadata.
func ParseVersion(text string) (*semver.Version, error) {
	version, err := semver.StrictNewVersion(text)
	if err != nil || len(text) > maxVersionLength || version.String() != text || version.Metadata() != "" {
		return nil, fmt.Errorf("%.128q is no version such as 1.2.0 or 1.2.0-rc.1", text)
	}
	return version, nil
}

// versionRange has either constraints or a digest.
type versionRange struct {
	constraints *semver.Constraints
	digest      string
	// exact is set if the constraints name one version.
	exact *semver.Version
}

func parseRange(text string) (versionRange, error) {
	switch {
	case IsDigest(text):
		return versionRange{digest: text}, nil
	case len(text) > maxVersionLength:
		return versionRange{}, fmt.Errorf("a range has at most %d characters", maxVersionLength)
	case strings.HasPrefix(text, "sha"):
		return versionRange{}, errors.New("a digest is sha256: and 64 hexadecimal digits in lower case")
	case text == "":
		text = "*"
	}
	constraints, err := semver.NewConstraint(text)
	if err != nil {
		return versionRange{}, fmt.Errorf("%q is neither a range such as ^1.2 nor a digest", text)
	}
	exact, _ := ParseVersion(strings.TrimLeft(strings.TrimSpace(text), "= v")) // nil for any other range
	return versionRange{constraints: constraints, exact: exact}, nil
}

// only is the one candidate that the range names, if it names one.
func (r versionRange) only() (candidate, bool) {
	return candidate{version: r.exact, digest: r.digest}, r.exact != nil || r.digest != ""
}

// FirstChoice returns the tag or digest that Resolve tries first for a requirement. It returns false if that takes the list of tags.
func FirstChoice(r Requirement, keep []Release) (reference string, isKnown bool) {
	for _, release := range keep {
		if release.Name == r.Name && Allows(r.Version, release) {
			return release.Digest, true
		}
	}
	parsed, err := parseRange(r.Version)
	if c, isOne := parsed.only(); err == nil && isOne {
		return c.reference(), true
	}
	return "", false
}

// candidate is a version that may be tried. A tag has no digest before it is loaded, and a digest no version.
type candidate struct {
	version *semver.Version
	digest  string
	release *Release
}

// excludes is only true if what is known of the candidate rules it out. A digest excludes all tags, since it is a candidate itself.
func (r versionRange) excludes(c candidate) bool {
	if r.digest != "" {
		return c.digest != r.digest
	}
	return c.version != nil && !r.constraints.Check(c.version)
}

func (c candidate) reference() string {
	if c.digest != "" {
		return c.digest
	}
	return c.version.String()
}

// candidatesOf returns the tags that are versions, highest first.
func candidatesOf(tags []string) (found []candidate) {
	for _, tag := range tags {
		if version, err := ParseVersion(tag); err == nil {
			found = append(found, candidate{version: version})
		}
	}
	slices.SortFunc(found, highestFirst)
	return slices.CompactFunc(found, func(a, b candidate) bool { return a.version.Equal(b.version) })
}

func highestFirst(a, b candidate) int { return b.version.Compare(a.version) }

// Highest returns the highest tag within a range.
func Highest(tags []string, within string) (tag string, found bool) {
	parsed, err := parseRange(within)
	if err != nil {
		return "", false
	}
	for _, c := range candidatesOf(tags) {
		if !parsed.excludes(c) {
			return c.reference(), true
		}
	}
	return "", false
}

// Allows says whether a release is within a range, or has the digest.
func Allows(within string, release Release) bool {
	parsed, err := parseRange(within)
	c, invalid := candidateOf(release)
	return err == nil && invalid == nil && !parsed.excludes(c)
}
