package cli_test

import (
	"fmt"
	"io"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"go.opendefense.cloud/krop/internal/cli"
)

// openTerminal returns both ends of a terminal: the screen has what is written to the file.
func openTerminal(t *testing.T) (screen, file *os.File) {
	t.Helper()
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Skipf("this machine has no terminals: %v", err)
	}
	t.Cleanup(func() { _ = screen.Close() })
	if err := unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	number, err := unix.IoctlGetInt(int(screen.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	if file, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	return screen, file
}

func TestMessagesCanNotControlTheTerminal(t *testing.T) {
	t.Parallel()
	screen, file := openTerminal(t)
	const hostile = "\x1b[32mReady\x1b[0m ü \x1b[8mhidden\x1b]0;title\a\r\u009b2J\x1b[H\b"
	const want = "\x1b[32mReady\x1b[0m ü " + `\x1b[8mhidden\x1b]0;title\a\r\u009b2J\x1b[H\b`
	if _, err := io.WriteString(cli.ForTerminal(file), hostile); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, len(want))
	if _, err := io.ReadFull(screen, got); err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Errorf("the terminal gets %q, want %q", got, want)
	}
}
