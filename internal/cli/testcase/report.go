package testcase

import (
	"encoding/xml"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"go.opendefense.cloud/krop/internal/manifest"
)

// Result is how a case has ended.
type Result struct {
	Path string
	// Failure is nil if the case has passed.
	Failure error
	// Notes are shown either way.
	Notes []string
	// Updated says that the snapshot was written.
	Updated  bool
	Duration time.Duration
}

// String is a line with the verdict, and the details below it.
func (r Result) String() string {
	verdict, details := "ok", r.Notes
	if r.Failure != nil {
		verdict, details = "FAIL", append([]string{r.Failure.Error()}, details...)
	} else if r.Updated {
		verdict = "updated"
	}
	lines := append([]string{fmt.Sprintf("%-7s %s", verdict, r.Path)}, details...)
	return strings.ReplaceAll(strings.Join(lines, "\n"), "\n", "\n    ")
}

// Failures counts the cases that have failed.
func Failures(results []Result) (count int) {
	for _, r := range results {
		if r.Failure != nil {
			count++
		}
	}
	return count
}

type junitReport struct {
	XMLName xml.Name   `xml:"testsuites"`
	Suite   junitSuite `xml:"testsuite"`
}

type junitSuite struct {
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Time     string      `xml:"time,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Name    string        `xml:"name,attr"`
	Folder  string        `xml:"classname,attr"`
	File    string        `xml:"file,attr"`
	Time    string        `xml:"time,attr"`
	Failure *junitFailure `xml:"failure"`
	Notes   string        `xml:"system-out,omitempty"`
}

type junitFailure struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// WriteJUnit writes the results as JUnit XML.
func WriteJUnit(out io.Writer, results []Result) error {
	suite := junitSuite{Name: "krop test", Tests: len(results), Failures: Failures(results)}
	var total time.Duration
	for _, r := range results {
		name, _ := manifest.CaseStem(filepath.Base(r.Path))
		each := junitCase{Name: name, Folder: filepath.Dir(r.Path), File: r.Path, Time: seconds(r.Duration), Notes: strings.Join(r.Notes, "\n")}
		if r.Failure != nil {
			each.Failure = &junitFailure{Message: r.Path + " failed", Text: strings.Join(append([]string{r.Failure.Error()}, r.Notes...), "\n")}
		}
		suite.Cases, total = append(suite.Cases, each), total+r.Duration
	}
	suite.Time = seconds(total)
	text, err := xml.MarshalIndent(junitReport{Suite: suite}, "", "  ")
	if err == nil {
		_, err = fmt.Fprintf(out, "%s%s\n", xml.Header, text)
	}
	return err
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.3f", d.Seconds()) }
