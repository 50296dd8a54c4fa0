package process

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"
)

// recordVariable names a file that takes a line for each program that has ended. hack/test.sh sums them up for each package.
const recordVariable = "KROP_TEST_SERVERS"

// recordFile is read before tests begin: Go's test cache would compare a variable that a test reads.
var recordFile = os.Getenv(recordVariable)

// recorded is the processor time of the children that have a line, in nanoseconds.
var recorded atomic.Int64

// Record notes the processor time of a child that has ended. The state is nil for one that never started.
func Record(path string, state *os.ProcessState) {
	if state == nil {
		return
	}
	used := state.UserTime() + state.SystemTime()
	recorded.Add(int64(used))
	writeRecord(filepath.Base(path), used)
}

// RecordRest notes the processor time of this process, and of its other children, such as shells. Call it once, when all have ended.
func RecordRest() {
	writeRecord("(test program)", usedBy(syscall.RUSAGE_SELF))
	writeRecord("(other commands)", usedBy(syscall.RUSAGE_CHILDREN)-time.Duration(recorded.Load()))
}

func usedBy(who int) time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(who, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// writeRecord writes the folder of the tests, the program and its processor time in seconds, with tabs between them.
func writeRecord(program string, used time.Duration) {
	if recordFile == "" {
		return
	}
	file, err := openLog(recordFile)
	if err != nil {
		return // no test fails for its statistics
	}
	defer func() { _ = file.Close() }()
	folder, _ := os.Getwd()
	_, _ = fmt.Fprintf(file, "%s\t%s\t%.3f\n", folder, program, used.Seconds())
}
