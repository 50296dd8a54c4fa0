package testbed

import (
	"errors"
	"fmt"
	"os"
)

// EchoPort is the only port of a Pod that answers, with Options.Sessions. It sends back what it gets.
const EchoPort = 5432

// sessionsConfig is kwok's configuration for exec and portforward.
func (b *Bed) sessionsConfig() string {
	if !b.options.Sessions {
		return ""
	}
	return fmt.Sprintf(`---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: ClusterExec
metadata: {name: all}
spec: {execs: [{local: {workDir: %q}}]}
---
apiVersion: kwok.x-k8s.io/v1alpha1
kind: ClusterPortForward
metadata: {name: all}
spec: {forwards: [{ports: [%d], command: [cat]}]}
`, b.Dir(), EchoPort)
}

// AppendLog adds lines to the log of the containers with this name, which must be in Options.ContainerLogs.
func (b *Bed) AppendLog(container, text string) error {
	file, err := os.OpenFile(b.containerLog(container), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = file.Write(asContainerLog(text))
	return errors.Join(err, file.Close())
}
