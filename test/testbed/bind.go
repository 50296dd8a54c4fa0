package testbed

import "context"

// Bind runs krop bind for the export of one of Provider's blueprints. It first waits until that is published: kcp forbids binding an
// export that it doesn't know yet.
func (b *Bed) Bind(ctx context.Context, consumer User, blueprint, export string) error {
	if _, err := b.Kubectl(Provider).Run(ctx, "wait", "--for=condition=Ready", "rgd/"+blueprint, "--timeout=2m"); err != nil {
		return err
	}
	_, err := b.Kubectl(consumer).Run(ctx, "krop", "bind", Provider.Workspace()+":"+export, "--timeout=2m")
	return err
}
