package kro

import (
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/internal/optional"
)

var (
	_ optional.Expecting               = (*evaluation)(nil)
	_ optional.Abandonable             = (*evaluation)(nil)
	_ optional.Referring               = (*evaluation)(nil)
	_ optional.Checking                = (*evaluation)(nil)
	_ optional.SelfNaming[engine.Node] = (*evaluation)(nil)
)
