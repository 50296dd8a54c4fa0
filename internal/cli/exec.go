package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"
	"k8s.io/cli-runtime/pkg/genericclioptions"

	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/transport/channel"
)

// resizePeriod is how often krop asks for the terminal's size. Windows has no signal for a change.
const resizePeriod = 250 * time.Millisecond

func newExecCommand(kubectl *genericclioptions.ConfigFlags) *cobra.Command {
	var options wire.AccessOptions
	command := &cobra.Command{
		Use:   "exec TYPE/NAME -- COMMAND [ARGUMENT...]",
		Short: "Run a command in a container of an instance",
		Long: `Run a command in a container of an instance, if its provider exposes that. krop prefers a Pod that is ready. The exit code is
that of the command, or 1 if krop could not run it to its end.

You need the right to get the instance, and to get and create its subresource exec.`,
		Example: `  krop exec cache/shop -- valkey-cli ping
  krop exec application/shop --resource=database/server -it -- psql`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			dash := command.ArgsLenAtDash()
			if dash < 1 || dash == len(args) {
				return errors.New("write the instance, then -- and the command")
			}
			instance, err := findExposing(kubectl, args[:dash])
			if err != nil {
				return err
			}
			options.Command = args[dash:]
			return execIn(command, instance, options)
		},
		ValidArgsFunction: completeInstances(kubectl),
	}
	own := pflag.NewFlagSet(command.Name(), pflag.ContinueOnError)
	own.BoolVarP(&options.Stdin, "stdin", "i", false, "Pass standard input to the command.")
	own.BoolVarP(&options.TTY, "tty", "t", false, "Give the command a terminal. Needs --stdin.")
	own.StringVarP(&options.Container, "container", "c", "", "The container; the Pod's default one if empty.")
	addPodFlags(own, &options)
	describe(command, own, kubectl)
	return command
}

func addPodFlags(flags *pflag.FlagSet, options *wire.AccessOptions) {
	flags.StringVar(&options.Resource, "resource", "", "The id of the resource, if several are exposed; ID/ID for one in a nested instance.")
	flags.StringVar(&options.Pod, "pod", "", "The Pod; the first ready one by name if empty.")
}

func execIn(command *cobra.Command, instance exposing, options wire.AccessOptions) error {
	hasTerminal := options.Stdin && term.IsTerminal(int(os.Stdin.Fd()))
	if options.TTY && !hasTerminal {
		fmt.Fprintln(command.ErrOrStderr(), "Warning: the command gets no terminal: that needs both --stdin and a terminal as input")
		options.TTY = false
	}
	ctx, cancel := context.WithCancel(command.Context())
	defer cancel()
	conn, err := instance.openSession(ctx, wire.ExecSubresource, options)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Abort)()

	out := command.OutOrStdout()
	if options.TTY {
		restore, err := lendTerminal(ctx, conn)
		if err != nil {
			return err
		}
		defer restore()
		out = os.Stdout // the user has asked for a program that controls the terminal
	}
	if options.Stdin {
		go sendInput(conn, command.InOrStdin())
	}
	err = conn.Output(out, command.ErrOrStderr())
	if code := channel.ExitCode(err); code != 0 {
		return &Exit{Code: int(code)}
	}
	if ctx.Err() != nil {
		return errors.New("interrupted: the command may still run")
	}
	return err
}

// sendInput ignores errors: after one of the connection, the output ends too and says why.
func sendInput(conn *channel.Conn, in io.Reader) {
	_, _ = io.Copy(conn.Writer(channel.Stdin), in)
	_ = conn.Send(channel.End, []byte{byte(channel.Stdin)})
}

// lendTerminal passes on each key as it is typed, and each size until ctx ends.
func lendTerminal(ctx context.Context, conn *channel.Conn) (restore func(), _ error) {
	input := int(os.Stdin.Fd())
	before, err := term.MakeRaw(input)
	if err != nil {
		return nil, fmt.Errorf("preparing the terminal: %w", err)
	}
	go sendSizes(ctx, conn)
	return func() { _ = term.Restore(input, before) }, nil
}

func sendSizes(ctx context.Context, conn *channel.Conn) {
	for sent := ""; ; {
		width, height, err := term.GetSize(int(os.Stdout.Fd()))
		size := fmt.Sprintf(`{"Width":%d,"Height":%d}`, width, height)
		if err == nil && size != sent {
			sent = size
			_ = conn.Send(channel.Resize, []byte(size)) // as in sendInput
		}
		if concurrent.Sleep(ctx, resizePeriod) != nil {
			return
		}
	}
}
