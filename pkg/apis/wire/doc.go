// Package wire has the names and formats that the server shares with the commands and the agent: annotations, headers, parameters and
// values of flags. Each file has one subject. It imports nothing of krop.
package wire
