package agent

import (
	"context"
	"time"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

// Connections and APIs are checked now and then, since an open watch notices neither revoked credentials nor a server that hangs.
const (
	// checkInterval bounds how long Ready outlasts a failure, together with the attempts.
	checkInterval = 10 * time.Second
	// recheckInterval is the interval while something is wrong.
	recheckInterval = 2 * time.Second
	// checkTimeout is many times what a few reads take.
	checkTimeout = 5 * time.Second
	// checkAttempts have to fail in a row before that is reported, which rewrites the status of all instances.
	checkAttempts = 3
	attemptPause  = time.Second
)

func intervalAfter(problem api.Problem) time.Duration {
	if problem.Exists() {
		return recheckInterval
	}
	return checkInterval
}

// check tries several times, unless a problem is known already.
func check(ctx context.Context, known api.Problem, try func(context.Context) error) error {
	for attempt := 1; ; attempt++ {
		trying, cancel := context.WithTimeout(ctx, checkTimeout)
		err := try(trying)
		cancel()
		if err == nil || known.Exists() || attempt == checkAttempts || concurrent.Sleep(ctx, attemptPause) != nil {
			return err
		}
	}
}

// steady keeps the first message of an outage. Errors of the network differ from try to try, and each new message would be written.
func steady(known, found api.Problem) api.Problem {
	if found.Reason == known.Reason && (found.Reason == api.ReasonUnreachable || found.Reason == api.ReasonSyncFailed) {
		return known
	}
	return found
}
