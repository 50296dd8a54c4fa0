package blueprint

import (
	"context"
	"time"
)

// answerReserve is the time that publishing leaves for the answer, but at most a quarter of what the request has left.
const answerReserve = 3 * time.Second

// beforeAnswer ends before the request does. Otherwise a slow kcp would fail a write whose blueprint is stored.
func beforeAnswer(ctx context.Context) (context.Context, context.CancelFunc) {
	end, has := ctx.Deadline()
	if !has {
		return context.WithCancel(ctx)
	}
	return context.WithDeadline(ctx, end.Add(-min(answerReserve, time.Until(end)/4)))
}
