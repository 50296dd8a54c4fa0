//go:build !linux && !darwin

package etcd

import "errors"

func volumeOf(string) (volume, error) { return volume{}, errors.ErrUnsupported }
