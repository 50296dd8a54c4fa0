// Package agent tests krop connect and krop agent, with a kube-apiserver as the consumer's cluster. The agent has the rights of its chart
// and of krop connect, and no others. Tests whose names begin with TestLong are for make test-long.
package agent
