// Package install creates the files that an installation needs beside the binary: manifests, and certificates for a trial.
// It talks to no server.
package install
