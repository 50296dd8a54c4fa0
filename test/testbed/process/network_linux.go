package process

import (
	"errors"
	"fmt"
	"os/exec"
	"syscall"
)

// startWithoutNetwork starts a command in a network namespace of its own. That takes privileges, which a process that lacks them gets in a
// new user namespace. No user is mapped into that one: files are still accessed as the caller.
func startWithoutNetwork(command func() *exec.Cmd) (cmd *exec.Cmd, err error) {
	for _, flags := range []uintptr{syscall.CLONE_NEWNET, syscall.CLONE_NEWNET | syscall.CLONE_NEWUSER} {
		cmd = command()
		cmd.SysProcAttr.Cloneflags = flags
		if err = cmd.Start(); !isDenied(err) {
			return cmd, err
		}
	}
	return nil, fmt.Errorf("it needs a network namespace, which this machine denies (%w): allow user namespaces with the sysctls "+
		"user.max_user_namespaces and kernel.unprivileged_userns_clone, or give the container the capability SYS_ADMIN", err)
}

// isDenied knows the errors of clone(2) for a namespace that is forbidden, beyond a limit, or not compiled into the kernel.
func isDenied(err error) bool {
	return errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EINVAL)
}
