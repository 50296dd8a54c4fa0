//go:build linux || darwin

package etcd

import "golang.org/x/sys/unix"

func volumeOf(dir string) (volume, error) {
	var found unix.Statfs_t
	err := unix.Statfs(dir, &found)
	block := uint64(found.Bsize)
	return volume{size: int64(found.Blocks * block), available: int64(found.Bavail * block)}, err
}
