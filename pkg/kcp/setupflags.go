package kcp

import (
	"go.opendefense.cloud/krop/pkg/message/advice"
)

// learnUser takes the name of krop's user from a refusal, and ignores other errors. Advice about rights follows a refusal, so the name
// costs no request.
func (c *Client) learnUser(refusal error) {
	if user := advice.RefusedUser(refusal); user != "" {
		c.user.Store(&user)
	}
}

// setupFlags are those that krop bootstrap and krop prepare need for this installation, each with a space before it.
func (c *Client) setupFlags() (flags string) {
	if user := c.user.Load(); user != nil {
		flags = advice.UserFlag(*user)
	}
	if c.home != DefaultHome {
		flags += " --workspace=" + advice.ShellWord(c.home.String())
	}
	return flags
}

// withSetupFlags completes an error that says to run one of those commands.
func (c *Client) withSetupFlags(err error) error {
	return advice.WithFlags(err, c.setupFlags())
}
