// Package mainjob tests krop's main job on a real kcp, with only the programs that make demo builds.
package mainjob
