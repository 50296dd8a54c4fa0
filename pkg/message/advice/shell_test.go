package advice

import (
	"os/exec"
	"testing"
)

func TestAShellReadsAWordAsOneArgument(t *testing.T) {
	for _, text := range []string{"system:krop", "", "a b", "o'brien", `{"a":"$HOME"}`, "a\n", "*", "~"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf '<%s>' "+ShellWord(text)+" end").Output()
		if want := "<" + text + "><end>"; err != nil || string(out) != want {
			t.Errorf("got %q (%v), want %q", out, err, want)
		}
	}
}
