package kcp

import (
	"go.opendefense.cloud/krop/internal/api/kropuser"
	"go.opendefense.cloud/krop/internal/api/shell"
)

// learnUser takes the name of krop's user from a refusal, and ignores other errors. Advice about rights follows a refusal, so the name
// costs no request.
func (c *Client) learnUser(refusal error) {
	if user := kropuser.RefusedIn(refusal); user != "" {
		c.user.Store(&user)
	}
}

// setupFlags are those that krop bootstrap and krop prepare need for this installation, each with a space before it.
func (c *Client) setupFlags() (flags string) {
	if user := c.user.Load(); user != nil {
		flags = kropuser.Flag(*user)
	}
	if c.home != DefaultHome {
		flags += " --workspace=" + shell.Word(c.home.String())
	}
	return flags
}

// withSetupFlags completes an error that says to run one of those commands.
func (c *Client) withSetupFlags(advice error) error {
	return kropuser.WithFlags(advice, c.setupFlags())
}
