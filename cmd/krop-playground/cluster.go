package main

import (
	"context"

	"go.opendefense.cloud/krop/test/testbed"
)

// clusterName is that of the cluster's kubeconfig, and connectionName that of its Connection.
const clusterName, connectionName = "cluster", "playground"

// addCluster starts an ordinary cluster with an agent, and connects it to the consumer's workspace. It returns the agent.
func addCluster(ctx context.Context, bed *testbed.Bed) (*testbed.Server, error) {
	cluster, err := bed.StartCluster(ctx, clusterName)
	if err != nil {
		return nil, err
	}
	if err := cluster.StartAgent(ctx, 0); err != nil {
		return nil, err
	}
	agent, connection := cluster.Agents[0].Server, "connection/"+connectionName
	found, err := cluster.Kubectl().Run(ctx, "get", connection, "--ignore-not-found")
	if err != nil || found.Stdout != "" { // a second start keeps what the user has connected
		return agent, err
	}
	if err := cluster.Connect(ctx, testbed.Consumer, connectionName); err != nil {
		return nil, err
	}
	_, err = cluster.Kubectl().Run(ctx, "wait", "--for=condition=Ready", connection, "--timeout=2m")
	return agent, err
}
