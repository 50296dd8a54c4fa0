package functionspec

import "testing"

func TestMemoryIsAPlainQuantityOfBytes(t *testing.T) {
	for text, want := range map[string]bool{"512Mi": true, "512M": true, "1.5Gi": true, "512m": false, "512MB": false, "0": false, "1e9": false} {
		if _, err := ParsePolicy(nil, nil, map[string]string{"cpu": "500m", "memory": text}); (err == nil) != want {
			t.Errorf("%s: %v", text, err)
		}
	}
}
