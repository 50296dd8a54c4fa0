package plane

import (
	"context"
	"io"
	"net/url"
)

// Log implements Plane. It uses a stream, since client-go logs other answers at a high verbosity.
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
