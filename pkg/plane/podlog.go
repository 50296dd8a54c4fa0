package plane

import (
	"context"
	"errors"
	"io"
	"net/url"
)

// logReader is a Plane that reads the logs of Pods. The released interface can't get another method.
type logReader interface {
	// Log returns at most limit bytes of the answer to a query for a Pod's log.
	Log(ctx context.Context, pod Object, query url.Values, limit int64) ([]byte, error)
}

var _, _ logReader = &server{}, cachedPlane{}

// Log implements logReader. It uses a stream, since client-go logs other answers at a high verbosity.
func (s *server) Log(ctx context.Context, pod Object, query url.Values, limit int64) (text []byte, err error) {
	if err := checkName(pod); err != nil {
		return nil, err
	}
	request := s.client.Get().AbsPath(append(pod.path(), "log")...)
	for name := range query {
		request.Param(name, query.Get(name))
	}
	err = s.within(ctx, func(ctx context.Context) error {
		body, err := request.Stream(ctx)
		if err != nil {
			return err
		}
		defer body.Close()
		text, err = io.ReadAll(io.LimitReader(body, limit))
		return err
	})
	return text, err
}

// Log implements logReader. Logs are never cached.
func (p cachedPlane) Log(ctx context.Context, pod Object, query url.Values, limit int64) ([]byte, error) {
	live, ok := p.Plane.(logReader)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return live.Log(ctx, pod, query, limit)
}
