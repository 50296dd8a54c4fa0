package defaulted

import (
	"testing"

	"sigs.k8s.io/yaml"
)

func TestOnlyAValueThatNobodyHasSentCounts(t *testing.T) {
	for text, want := range map[string]bool{
		"{sent: {},                   was: {keep: true},              is: {keep: false}}":                  true,
		"{sent: {keep: null},         was: {keep: true},              is: {keep: false}}":                  true,
		"{sent: {},                   was: {disk: {keep: true}},      is: {disk: {keep: false}}}":          true,
		"{sent: {},                   was: {zones: [a, b]},           is: {zones: [a]}}":                   true,
		"{sent: {disks: [{id: a}]},   was: {disks: [{id: a, s: 1}]},  is: {disks: [{id: a, s: 0}]}}":       true,
		"{sent: {keep: false},        was: {keep: true},              is: {keep: false}}":                  false,
		"{sent: {keep: false},        was: {keep: true, size: 1},     is: {keep: false, size: 1}}":         false,
		"{sent: {},                   was: {backup: daily},           is: {}}":                             false,
		"{sent: {zones: [a]},         was: {zones: [a, b]},           is: {zones: [a]}}":                   false,
		"{sent: {disk: {id: a}},      was: {},                        is: {disk: {id: a, size: default}}}": false,
	} {
		var specs map[string]any
		if err := yaml.Unmarshal([]byte(text), &specs); err != nil {
			t.Fatal(err)
		}
		if got := changesUnsent(specs["sent"], specs["was"], specs["is"]); got != want {
			t.Errorf("%s: got %t", text, got)
		}
	}
}
