package upgrade

import (
	"cmp"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestPromisedCommandsAndFlags(t *testing.T) {
	t.Parallel()
	wantNone(t, brokenCommands(t, checkoutOf(t, latest), checkout))
}

// The baseline lacks two flags of the oldest version, and has many more commands.
func TestBrokenCommandsAndFlagsAreNoticed(t *testing.T) {
	t.Parallel()
	first, second := checkoutOf(t, oldest), checkoutOf(t, baseline)
	wantNoticed(t, brokenCommands(t, first, second), "unknown flag: --max-compiles-inflight")
	wantNoticed(t, brokenCommands(t, second, first), "krop tree:", "krop rollout status:")
}

var (
	commandList = regexp.MustCompile(`(?ms)^(?:\w+ Commands|Commands for [\w ]+):\n.*?\n\n`)
	commandLine = regexp.MustCompile(`(?m)^  (\S+)`)
	// flagLine finds a flag's shorthand, name and type.
	flagLine = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[\w-]+)(?: (\w+))?`)
)

// flagSamples are values by the type of a flag. Other types take a number.
var flagSamples = map[string]string{
	"": "true", "string": "text", "strings": "a,b", "stringArray": "text", "duration": "1m", "float32": "1.5", "ip": "127.0.0.1",
	"moduleSpec": "file=1", "pattern": "file=1", "namedCertKey": "tls.crt,tls.key", "quantity": "1Ki", "stringToString": "a=b",
	"stringToQuantity": "a=1Gi",
}

// brokenCommands gives the krop of one checkout each command that the help of another has, with all its flags. With --help they are
// parsed, and nothing runs. So a command or flag may be hidden or deprecated.
func brokenCommands(t *testing.T, before, after string, command ...string) (broken []string) {
	t.Helper()
	help := run(t, kropIn(before), slices.Concat(command, []string{"--help"})...)
	flags := flagsIn(help)
	name := strings.Join(append([]string{"krop"}, command...), " ")
	if name == "krop check" { // takes the flags of krop serve, and lists only some
		flags = append(flags, flagsIn(run(t, kropIn(before), "serve", "--help"))...)
	}
	output, err := exec.Command(kropIn(after), slices.Concat(command, flags, []string{"--help"})...).CombinedOutput()
	if err != nil {
		broken = append(broken, fmt.Sprintf("%s: %v: %s", name, err, output))
	} else if !regexp.MustCompile(`Usage:\s+` + name + `\s`).Match(output) { // an unknown subcommand gets its parent's help
		broken = append(broken, name+": unknown command")
	}
	for _, line := range commandLine.FindAllStringSubmatch(strings.Join(commandList.FindAllString(help, -1), ""), -1) {
		broken = append(broken, brokenCommands(t, before, after, slices.Concat(command, line[1:])...)...)
	}
	return broken
}

// flagsIn are arguments that set each flag of a help text, by its name and by its shorthand.
func flagsIn(help string) (args []string) {
	for _, line := range flagLine.FindAllStringSubmatch(help, -1) {
		for _, name := range line[1:3] {
			if name != "" && !slices.Contains(removed, line[2]) {
				args = append(args, name+"="+cmp.Or(flagSamples[line[3]], "1"))
			}
		}
	}
	return args
}
