package resident

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// ReleaseBinary unmaps the unchanged pages of the binary. The initialisers of all packages have touched most of them, also of those
// that this process never calls. The kernel maps a page again when it is used.
func ReleaseBinary() error {
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	mappings, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		return err
	}
	for _, pages := range unchanged(string(mappings), binary) {
		if _, _, errno := unix.Syscall(unix.SYS_MADVISE, pages.start, pages.end-pages.start, unix.MADV_DONTNEED); errno != 0 {
			return fmt.Errorf("madvise: %w", errno)
		}
	}
	return nil
}

type span struct{ start, end uintptr }

// unchanged returns the read-only mappings of a file without an anonymous page. Those have relocations or breakpoints, which would be lost.
func unchanged(smaps, file string) (spans []span) {
	var last span
	var isReadOnly bool
	for line := range strings.Lines(smaps) {
		var next span
		var access string
		if _, err := fmt.Sscanf(line, "%x-%x %s", &next.start, &next.end, &access); err == nil {
			last, isReadOnly = next, strings.HasPrefix(access, "r-") && strings.HasSuffix(line, " "+file+"\n")
		} else if size, is := strings.CutPrefix(line, "Anonymous:"); is && isReadOnly && strings.TrimSpace(size) == "0 kB" {
			spans = append(spans, last)
		}
	}
	return spans
}
