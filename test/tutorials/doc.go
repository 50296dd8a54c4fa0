// Package tutorials follows the tutorials and the READMEs in a real playground, as a reader would.
//
// It runs each command of a block of sh once. A block of text right after it is the output of all its commands, in which a line
// "..." stands for any lines. The last words before a block can ask for an edit of a file:
//
//	as `FILE`:          the block is the file
//	the end of `FILE`:  the block is appended
//	in `FILE`:          the block is a diff
package tutorials
