package histories

import (
	"hash/maphash"
	"strings"
)

var fingerprintSeed = maphash.MakeSeed()

// isVolatile says whether a field has a time, a random value or a resourceVersion. States that differ only in these count as one.
// The generation of a Secret shows a new password.
func isVolatile(field string) bool {
	switch field {
	case "resourceVersion", "time", "lastTransitionTime", "deletionTimestamp", "until", "since", "deleteAfter",
		"password", "creation", "krop.opendefense.cloud/creation":
		return true
	default:
		return false
	}
}

// withoutDeadline cuts the time off the message of a running last step.
func withoutDeadline(message any) string {
	whole, _ := message.(string)
	before, _, _ := strings.Cut(whole, "at most until ")
	return before
}

// fingerprintOf hashes a JSON value.
func fingerprintOf(value any) (sum uint64) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			pair := [2]uint64{maphash.String(fingerprintSeed, name)}
			switch {
			case name == "startedAt": // it only matters whether the time is over
				pair[1] = fingerprintOf(field == longAgo)
			case name == "message":
				pair[1] = fingerprintOf(withoutDeadline(field))
			case !isVolatile(name):
				pair[1] = fingerprintOf(field)
			}
			sum += maphash.Comparable(fingerprintSeed, pair)
		}
	case []any:
		for _, item := range value {
			sum = maphash.Comparable(fingerprintSeed, [2]uint64{sum, fingerprintOf(item)})
		}
	default:
		sum = maphash.Comparable(fingerprintSeed, value)
	}
	return sum
}

func fingerprintOfState(all objects, offered *offer) uint64 {
	sum := fingerprintOf(offered.id)
	for _, e := range all {
		sum += e.fingerprint
	}
	return sum
}
