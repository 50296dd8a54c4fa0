// Package advice has the parts of the commands that krop's messages suggest, and that users paste into a POSIX shell.
package advice
