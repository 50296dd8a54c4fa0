package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

func TestTheBannersCommandsWorkInAnyFolder(t *testing.T) {
	top := filepath.Join(t.TempDir(), "Anna's $HOME")
	if err := os.Mkdir(top, 0o700); err != nil {
		t.Fatal(err)
	}
	for dir, elsewhere := range map[string]bool{top + "/.playground": false, top + "/other": true} {
		said, script := banner(testbed.Options{Checkout: top, Dir: dir}, extras{}), ""
		for line := range strings.Lines(said) {
			if strings.HasPrefix(line, "    ") {
				script += line
			}
		}
		got, err := exec.CommandContext(t.Context(), "sh", "-ec", script+`echo "${PATH%%:*} $KUBECONFIG"`).CombinedOutput()
		if err != nil || string(got) != top+"/bin "+dir+"/provider.kubeconfig\n" || strings.Contains(said, "Where the manual says") != elsewhere {
			t.Errorf("%s\ngives %s: %v", said, got, err)
		}
	}
}

func TestThePagesThatThePlaygroundNamesExist(t *testing.T) {
	for _, page := range []string{firstTutorial, packageGuide} {
		if _, err := os.Stat(filepath.Join("../..", page)); err != nil {
			t.Error(err)
		}
	}
}

func TestTheBannerNamesThePartsThatARestartLeavesOut(t *testing.T) {
	used := folderWith(t, ".", "cluster.kubeconfig", "provider2.kubeconfig", "data/config/operators.kubeconfig")
	for _, test := range []struct {
		options testbed.Options
		with    extras
		want    string
	}{
		{options: testbed.Options{Dir: t.TempDir()}},
		{options: testbed.Options{Dir: used, Operators: true}, with: extras{cluster: true, functions: true}},
		{options: testbed.Options{Dir: used, Operators: true}, with: extras{cluster: true}, want: "--functions.\n"},
		{options: testbed.Options{Dir: used}, want: "--cluster --functions --operators.\n"},
	} {
		said := banner(test.options, test.with)
		if _, got, _ := strings.Cut(said, "start again and add "); got != test.want {
			t.Errorf("want the flags %q in\n%s", test.want, said)
		}
	}
}
