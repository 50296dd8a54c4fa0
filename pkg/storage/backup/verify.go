package backup

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"

	"github.com/coreos/go-semver/semver"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"go.opendefense.cloud/krop/pkg/storage/storageformat"
	"go.opendefense.cloud/krop/pkg/storage/storageid"
)

// ErrDamaged is returned for a file that is no complete snapshot of etcd.
var ErrDamaged = errors.New("the backup is damaged, incomplete or not a backup")

// copyVerified copies a snapshot, and fails unless it ends with its checksum. etcd only verifies that while it restores, and reading a
// damaged database before that could crash.
func copyVerified(to io.Writer, from io.Reader) error {
	sum := &checksum{hash: sha256.New()}
	if _, err := io.Copy(io.MultiWriter(to, sum), from); err != nil {
		return fmt.Errorf("copying the backup: %w", err)
	}
	if !bytes.Equal(sum.hash.Sum(nil), sum.tail) {
		return fmt.Errorf("%w: its checksum does not match", ErrDamaged)
	}
	return nil
}

// checksum hashes all but the last bytes, which are the expected hash.
type checksum struct {
	hash hash.Hash
	tail []byte
}

// Write implements io.Writer.
func (c *checksum) Write(data []byte) (int, error) {
	c.tail = append(c.tail, data...)
	if excess := len(c.tail) - c.hash.Size(); excess > 0 {
		c.hash.Write(c.tail[:excess])
		c.tail = append(c.tail[:0], c.tail[excess:]...)
	}
	return len(data), nil
}

// contents is what krop has to know about a snapshot.
type contents struct {
	revision      int64
	marker        string // the value of storageformat.Key
	installation  string // the value of storageid.Key
	authenticates bool
	// version is that of etcd's storage; nil before v3.6.
	version *semver.Version
}

func readContents(file, prefix string) (found contents, err error) {
	db, err := bolt.Open(file, 0, &bolt.Options{ReadOnly: true})
	if err == nil {
		defer func() { _ = db.Close() }()
		err = db.View(func(tx *bolt.Tx) error { return found.read(tx, prefix) })
	}
	if err != nil {
		return contents{}, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return found, nil
}

func (c *contents) read(tx *bolt.Tx, prefix string) error {
	history, auth := tx.Bucket(schema.Key.Name()), tx.Bucket(schema.Auth.Name())
	if history == nil || auth == nil {
		return errors.New("it is not a database of etcd")
	}
	c.version = schema.ReadStorageVersionFromSnapshot(tx)
	c.authenticates = bytes.Equal(auth.Get(schema.AuthEnabledKeyName), []byte{1})
	return history.ForEach(func(revision, encoded []byte) error { // the newest last; a deletion has no value
		var entry mvccpb.KeyValue
		if err := entry.Unmarshal(encoded); err != nil {
			return err
		}
		c.revision = mvcc.BytesToRev(revision).Main
		switch string(entry.Key) {
		case prefix + storageformat.Key:
			c.marker = string(entry.Value)
		case prefix + storageid.Key:
			c.installation = string(entry.Value)
		}
		return nil
	})
}

// usableAt fails unless this krop could start on the restored data.
func (c contents) usableAt(to Target) error {
	if c.marker == "" {
		return fmt.Errorf("the backup has no data of krop below %s: check the file and --etcd-prefix", to.prefix())
	}
	if c.authenticates && to.Name == "" {
		return errors.New("the backup is of an etcd with authentication, which the embedded etcd can't use: restore it to a cluster with etcdutl")
	}
	embedded := semver.New(version.Version)
	if c.version != nil && embedded.LessThan(semver.Version{Major: c.version.Major, Minor: c.version.Minor}) {
		return fmt.Errorf("the backup is of etcd %d.%d, which krop's etcd %s can't open: restore it to a cluster of that version with its etcdutl, "+
			"or downgrade that cluster with etcdctl and take another backup", c.version.Major, c.version.Minor, embedded)
	}
	_, err := storageformat.Parse(c.marker)
	return err
}
