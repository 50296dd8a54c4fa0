// Package resident gives back the memory that only the start of the process has needed.
package resident
