// Package encryption loads the configuration for encryption at rest, and rewrites stored objects when its keys change.
package encryption

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/server/options/encryptionconfig"
	"k8s.io/apiserver/pkg/storage/value"
)

// serverID is a label of the metrics of KMS plugins.
const serverID = "krop"

// Config is a loaded EncryptionConfiguration. The zero value encrypts nothing.
type Config struct {
	loaded encryptionconfig.EncryptionConfiguration
}

// Load reads a file as kube-apiserver does; an empty name gives the zero Config. Connections to KMS plugins last until ctx ends.
func Load(ctx context.Context, file string) (Config, error) {
	if file == "" {
		return Config{}, nil
	}
	loaded, err := encryptionconfig.LoadEncryptionConfig(ctx, file, false, serverID)
	if err != nil {
		return Config{}, fmt.Errorf("--encryption-provider-config: %w", redact(err))
	}
	return Config{loaded: *loaded}, nil
}

// redact removes what errors of the loader quote from the file: that may be keys.
func redact(err error) error {
	for cause := err; cause != nil; cause = errors.Unwrap(cause) {
		if runtime.IsMissingKind(cause) || runtime.IsMissingVersion(cause) {
			return errors.New("the file needs apiVersion apiserver.config.k8s.io/v1 and kind EncryptionConfiguration")
		}
	}
	all, is := errors.AsType[utilerrors.Aggregate](err)
	if !is {
		return err
	}
	for _, problem := range all.Errors() {
		if invalid, is := errors.AsType[*field.Error](problem); is {
			invalid.BadValue = field.OmitValueType{}
		}
	}
	return errors.Join(all.Errors()...)
}

// Transformers encrypt and decrypt the objects of each resource.
func (c Config) Transformers() value.ResourceTransformers {
	return encryptionconfig.StaticTransformers(c.loaded.Transformers)
}

// Check fails while a KMS plugin is unhealthy.
func (c Config) Check(ctx context.Context) error {
	for _, plugin := range c.loaded.HealthChecks {
		if err := plugin.Check(new(http.Request).WithContext(ctx)); err != nil {
			return err
		}
	}
	return nil
}

func (c Config) coversAllResources() bool {
	return c.loaded.Transformers[schema.GroupResource{Group: "*", Resource: "*"}] != nil
}
