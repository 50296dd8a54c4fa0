package packages

import (
	"context"
	"time"
)

const (
	// requestTime is the most that the handlers of k8s.io/apiserver give a write. A client may ask for less.
	requestTime = 34 * time.Second
	// admissionShare of a request's time leaves enough to store the Package, or to send the error.
	admissionShare = 0.9
	// registryShare of the time for admission leaves enough to store the content.
	registryShare = 0.75
)

func timeLeft(ctx context.Context) time.Duration {
	if deadline, has := ctx.Deadline(); has {
		return time.Until(deadline)
	}
	return requestTime
}

// withShare gives a step a part of the time that is left. Its own error then reaches the client, and not the request's timeout.
func withShare(ctx context.Context, share float64) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, time.Duration(share*float64(timeLeft(ctx))))
}
