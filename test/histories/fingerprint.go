package histories

import "hash/maphash"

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

// fingerprintOf hashes a JSON value.
func fingerprintOf(value any) (sum uint64) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			pair := [2]uint64{maphash.String(fingerprintSeed, name)}
			if !isVolatile(name) {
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
