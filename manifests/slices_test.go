package manifests

import (
	"reflect"
	"testing"
)

func TestFoldersForVersionsOfKcpOnlyRepeatThePartition(t *testing.T) {
	want, err := Objects(Partition)
	if err != nil {
		t.Fatal(err)
	}
	for _, folder := range []string{"provider/kcp-v0.32", "provider/kcp-v0.33"} {
		if got, err := Objects(folder + "/20-partition.yaml"); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s has %v (%v), want %v", folder, got, err, want)
		}
	}
}
