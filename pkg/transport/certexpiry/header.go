package certexpiry

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

const (
	// header has a value NAME=TIME for each certificate that expires soon. krop check --setup gets it through kcp, since it has neither
	// krop's files nor, as a rule, a route to krop.
	header = "X-Krop-Expiring-Certificate"
	// soon leaves time for a renewal by hand. cert-manager renews its default certificates earlier, with 30 days left.
	soon = 14 * 24 * time.Hour
)

// Expiry is the end of a certificate.
type Expiry struct {
	// Name says what krop uses it for.
	Name string
	Time time.Time
}

// Announce names the certificates that expire soon in the answer to a shard. Of the shards' certificates, only the asking one counts.
func (m *Monitor) Announce(answer http.Header, fromShard *http.Request) {
	m.mu.Lock()
	ends := maps.Clone(m.ends)
	m.mu.Unlock()
	ends[shardClient] = endOfClient(fromShard)
	for _, name := range slices.Sorted(maps.Keys(ends)) {
		if end := ends[name]; !end.IsZero() && time.Until(end) < soon {
			answer.Add(header, name+"="+end.UTC().Format(time.RFC3339))
		}
	}
}

// Announced reads what Announce has written, also if a proxy has joined the values.
func Announced(answer http.Header) (expiring []Expiry) {
	for value := range strings.SplitSeq(strings.Join(answer.Values(header), ","), ",") {
		name, text, _ := strings.Cut(strings.TrimSpace(value), "=")
		if end, err := time.Parse(time.RFC3339, text); err == nil {
			expiring = append(expiring, Expiry{Name: name, Time: end})
		}
	}
	return expiring
}
