package artifact

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// maxRetries is how often a request is sent again after a 429.
	maxRetries = 4
	// firstPause is the least pause after a 429. It doubles with each one.
	firstPause = 200 * time.Millisecond
	// maxRetryTime is for commands, which have no deadline. A used-up quota can ask for hours.
	maxRetryTime = 30 * time.Second
	// pauseJitter spreads the requests that were refused together.
	pauseJitter = 0.2
)

// send repeats a request after a 429, and returns the last answer if there is no time for that. The library's retries ignore Retry-After.
func (c *Client) send(request *http.Request) (*http.Response, error) {
	ctx := request.Context()
	end := endOfRetries(ctx)
	for retries := 0; ; retries++ {
		response, err := c.connections.RoundTrip(request)
		if err != nil || response.StatusCode != http.StatusTooManyRequests || retries == maxRetries {
			return response, err
		}
		pause := max(retryAfter(response.Header, time.Now()), wait.Jitter(firstPause<<retries, pauseJitter))
		if pause >= time.Until(end) || request.Body != nil && request.Body != http.NoBody && request.GetBody == nil {
			return response, nil
		}
		_ = response.Body.Close()
		if err := concurrent.Sleep(ctx, pause); err != nil {
			return nil, err
		}
		if request = request.Clone(ctx); request.GetBody != nil {
			if request.Body, err = request.GetBody(); err != nil {
				return nil, err
			}
		}
	}
}

func endOfRetries(ctx context.Context) time.Time {
	end := time.Now().Add(maxRetryTime)
	if deadline, has := ctx.Deadline(); has && deadline.Before(end) {
		return deadline
	}
	return end
}

// retryAfter takes seconds or a date. It is 0 for anything else.
func retryAfter(header http.Header, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(header.Get("Retry-After"), 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(header.Get("Retry-After")); err == nil {
		return max(0, at.Sub(now))
	}
	return 0
}
