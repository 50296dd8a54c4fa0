// Package cli has the commands for users of krop's APIs and for authors of blueprints, such as krop tree and krop plan. Like
// kubectl, they act as the user of a kubeconfig, and never as krop. The commands for administrators are in cmd/krop.
package cli
