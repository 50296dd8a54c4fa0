package server

import (
	"context"
	"fmt"
	"time"

	"go.opendefense.cloud/krop/internal/check"
	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/registry/blueprint"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// Check compares what the server with these options has stored with what exists. See check.Run for patience.
func Check(ctx context.Context, kinds []Kind, options *apiserver.Options, patience time.Duration) (*check.Report, error) {
	storage, err := ReadStorage(ctx, options.Etcd)
	if err != nil {
		return nil, fmt.Errorf("storage: %w", err)
	}
	defer storage.Close()
	if err := storage.checkFormat(ctx); err != nil {
		return nil, fmt.Errorf("storage: %w", err)
	}
	if storage.embedded != nil {
		patience = 0 // krop is stopped, and settles nothing
	}
	config, err := checkConfig(ctx, options, storage.Backend)
	if err != nil {
		return nil, err
	}
	return check.Run(ctx, config, published(kinds), patience)
}

func checkConfig(ctx context.Context, options *apiserver.Options, storage *etcd.Backend) (check.Config, error) {
	user, host, err := options.Clients()
	if err != nil {
		return check.Config{}, err
	}
	kcp, err := connect(user, host, options)
	if err != nil {
		return check.Config{}, err
	}
	answer, err := storage.Client().KV.Get(ctx, storage.Prefix()+installationKey)
	if err != nil {
		return check.Config{}, fmt.Errorf("reading the identity of the installation: %w", err)
	}
	allowed, err := dialer.Parse(options.AllowedAddresses)
	if err != nil {
		return check.Config{}, err
	}
	config := check.Config{Storage: storage, Published: kcp.publisher, Planes: kcp.planes, SchemasFolder: schemasFolder, Allowed: &allowed}
	config.Leaks = blueprint.NewRevisions(nil, storage.Values(schemasFolder)).Leaks
	if len(answer.Kvs) > 0 {
		config.Installation = string(answer.Kvs[0].Value)
	}
	return config, nil
}
