package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
)

// run returns an answer, or one of the errors that engine.IsPipelineError knows.
func (c *Composer) run(ctx context.Context, request Request, call *engine.Call) (*engine.Answer, error) {
	if c.Functions == nil {
		return nil, &engine.UnavailableError{Message: "this krop can't call functions"}
	}
	answer, err := c.Functions.Run(ctx, call)
	if err == nil && answer != nil {
		return answer, nil
	}
	if !engine.IsPipelineError(err) {
		err = &engine.UnavailableError{Message: "its functions can't be called now", Cause: err}
	}
	if down, is := errors.AsType[*engine.UnavailableError](err); is && down.Cause != nil && ctx.Err() == nil {
		if c.log.Allow(fmt.Sprint(call.Export, down)) {
			logger(ctx, request).Info("function unavailable", "reason", down.Error(), "err", engine.Truncated(down.Cause.Error()))
		}
	}
	return nil, err
}

// reportResults turns results into events or log lines, unless they are the same as last time: an idle instance causes no write.
func (c *Composer) reportResults(ctx context.Context, request Request, results []engine.StepResult) {
	uid := request.Instance.GetUID()
	if len(results) == 0 {
		c.reported.Remove(uid)
		return
	}
	hash := engine.HashOf(results)
	if last, _ := c.reported.Get(uid); last == hash {
		return
	}
	c.reported.Add(uid, hash)
	for _, result := range results {
		if result.ForConsumer {
			c.record(request, events.Event{Warning: result.Warning, Reason: cmp.Or(result.Reason, v1alpha1.ReasonFunctionResult), Message: describeResult(result)})
		} else {
			log := logger(ctx, request)
			if !result.Warning {
				log = log.V(2)
			}
			log.Info("function result", "reason", describeResult(result))
		}
	}
}
