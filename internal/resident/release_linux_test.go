package resident

import (
	"slices"
	"testing"
)

func TestOnlyUnchangedPagesOfTheBinaryAreReleased(t *testing.T) {
	got := unchanged(`1000-2000 r-xp 00000000 fe:00 7    /my bin/krop
Anonymous:             0 kB
2000-3000 r--p 00001000 fe:00 7    /my bin/krop
Anonymous:             4 kB
3000-4000 rw-p 00002000 fe:00 7    /my bin/krop
Anonymous:             0 kB
4000-5000 r--p 00000000 fe:00 8    /lib/libc.so.6
Anonymous:             0 kB
5000-6000 r--p 00000000 00:00 0
Anonymous:             0 kB
`, "/my bin/krop")
	if want := []span{{0x1000, 0x2000}}; !slices.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}
