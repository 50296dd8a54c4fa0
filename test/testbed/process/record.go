package process

import (
	"fmt"
	"os"
	"path/filepath"
)

// recordVariable names a file that takes a line for each server that has ended. hack/test.sh sums them up for each package.
const recordVariable = "KROP_TEST_SERVERS"

// recordFile is read before tests begin: Go's test cache would compare a variable that a test reads.
var recordFile = os.Getenv(recordVariable)

// record writes the folder of the tests, the program and its processor time in seconds, with tabs between them.
func (p *Process) record() {
	state := p.cmd.ProcessState
	if recordFile == "" || state == nil {
		return
	}
	file, err := openLog(recordFile)
	if err != nil {
		return // no test fails for its statistics
	}
	defer func() { _ = file.Close() }()
	folder, _ := os.Getwd()
	_, _ = fmt.Fprintf(file, "%s\t%s\t%.1f\n", folder, filepath.Base(p.spec.Path), (state.UserTime() + state.SystemTime()).Seconds())
}
