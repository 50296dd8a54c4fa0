//go:build !linux

package process

import (
	"errors"
	"os/exec"
)

func startWithoutNetwork(func() *exec.Cmd) (*exec.Cmd, error) {
	return nil, errors.New("it needs a network namespace, which only Linux has")
}
