package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"
	"k8s.io/cli-runtime/pkg/genericclioptions"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/transport/channel"
)

// lastAnswer is how long the Pod may be silent after the local program has stopped sending. Kubernetes' protocol cannot close one
// direction, so krop has to guess when the answer is complete.
const lastAnswer = time.Second

func newPortForwardCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	var options wire.AccessOptions
	var address string
	command := &cobra.Command{
		Use:   "port-forward TYPE/NAME [LOCAL:]PORT...",
		Short: "Forward local ports to a Pod of an instance",
		Long: `Listen on local ports, and forward each connection to a ready Pod of an instance, until you interrupt the command. The provider
has to expose the port. Without LOCAL, the local port has the same number, and with an empty one it is any free port.

You need the right to get the instance, and to get and create its subresource portforward.`,
		Example: `  krop port-forward postgrescluster/shop 5432
  krop port-forward application/shop 8080:80 :5432`,
		Args: cobra.MinimumNArgs(2),
		RunE: func(command *cobra.Command, args []string) error {
			ports, err := parsePorts(args[1:])
			if err != nil {
				return err
			}
			instance, err := findExposing(kubectl, args[:1])
			if err != nil {
				return err
			}
			f := forwarder{instance: instance, options: options, address: address, out: command.OutOrStdout(), problems: command.ErrOrStderr()}
			return f.forwardAll(command.Context(), ports)
		},
		ValidArgsFunction: completeInstances(kubectl),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.StringVar(&address, "address", "127.0.0.1", "The address to listen on. Whoever reaches it connects to the Pod with your rights.")
	addPodFlags(own, &options)
	describe(command, own, kubectl)
	return command
}

// portPair has a local port, which is "0" for any.
type portPair struct {
	local  string
	remote int32
}

func parsePorts(args []string) (pairs []portPair, _ error) {
	for _, arg := range args {
		local, remote, hasLocal := strings.Cut(arg, ":")
		if !hasLocal {
			remote = local
		}
		local = cmp.Or(local, "0")
		port, err := wire.ParsePort(remote)
		if err == nil && local != "0" {
			_, err = wire.ParsePort(local)
		}
		if err != nil {
			return nil, fmt.Errorf("%q is not [LOCAL:]PORT: a port %w", arg, err)
		}
		pairs = append(pairs, portPair{local, port})
	}
	return pairs, nil
}

// forwarder opens one session for each local connection.
type forwarder struct {
	instance      exposing
	options       wire.AccessOptions
	address       string
	out, problems io.Writer
}

func (f forwarder) forwardAll(ctx context.Context, ports []portPair) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	serving, ctx := errgroup.WithContext(ctx)
	for _, pair := range ports {
		one := f
		one.options.Port = pair.remote
		listener, err := one.listen(ctx, pair.local)
		if err != nil {
			return err
		}
		serving.Go(func() error { return one.serve(ctx, listener) })
	}
	return serving.Wait()
}

// listen first asks for a ticket that it does not use, so that a mistake shows before any program connects.
func (f forwarder) listen(ctx context.Context, port string) (net.Listener, error) {
	ticket, err := post[wire.Ticket](ctx, f.instance, wire.PortForwardSubresource, f.options)
	if err != nil {
		return nil, err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(cmp.Or(f.address, "127.0.0.1"), port))
	if err != nil {
		return nil, fmt.Errorf("%w: choose another local port, as LOCAL:%d", err, f.options.Port)
	}
	fmt.Fprintf(f.out, "Forwarding from %s to port %d of pod/%s\n", listener.Addr(), f.options.Port, plainLine(ticket.Pod))
	return listener, nil
}

// serve returns nil when ctx ends. A connection that fails does not end it: the next one may find a new Pod.
func (f forwarder) serve(ctx context.Context, listener net.Listener) error {
	defer func() { _ = listener.Close() }()
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	for {
		local, err := listener.Accept()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("accepting a connection: %w", err)
		}
		go func() {
			defer func() { _ = local.Close() }()
			if err := f.forward(ctx, local); err != nil && ctx.Err() == nil {
				fmt.Fprintf(f.problems, "Error: port %d: %s\n", f.options.Port, plainLine(err.Error()))
			}
		}()
	}
}

func (f forwarder) forward(ctx context.Context, local net.Conn) error {
	conn, err := f.instance.openSession(ctx, wire.PortForwardSubresource, f.options)
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, leave := context.WithCancel(ctx)
	defer leave()
	defer context.AfterFunc(ctx, conn.Close)()
	answer := &answerWriter{local: local}
	go func() {
		defer leave()
		_, _ = io.Copy(conn.Writer(channel.Stdin), local) // any error ends the input
		answer.awaitSilence(ctx)
	}()
	err = conn.Output(answer, io.Discard)
	if ctx.Err() != nil || answer.hasFailed { // the local program has left
		return nil
	}
	return err
}

// answerWriter tells a slow local reader from a silent Pod.
type answerWriter struct {
	local     io.Writer
	steps     atomic.Int64 // odd during a write
	hasFailed bool
}

// Write implements io.Writer.
func (w *answerWriter) Write(data []byte) (int, error) {
	w.steps.Add(1)
	defer w.steps.Add(1)
	written, err := w.local.Write(data)
	w.hasFailed = err != nil
	return written, err
}

func (w *answerWriter) awaitSilence(ctx context.Context) {
	for {
		before := w.steps.Load()
		if concurrent.Sleep(ctx, lastAnswer) != nil {
			return
		}
		if before%2 == 0 && w.steps.Load() == before {
			return
		}
	}
}
