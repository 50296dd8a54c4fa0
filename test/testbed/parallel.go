package testbed

import "flag"

// RunFewAtOnce is for the TestMain of tests that each publish and bind APIs. That keeps kcp busy: more than four of them would not end
// sooner, and only bring each request closer to its timeout.
func RunFewAtOnce() error {
	flag.Parse()
	return flag.Set("test.parallel", "4")
}
