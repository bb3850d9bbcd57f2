// The controls that the public tests use. The tests of each release run with this file, so keep every name.

package kubernetes

import (
	"time"

	"holdfast/internal/memory"
)

type Server = memory.Server

func (l *Lock) SetLastUpdate(at time.Time) { l.updatedAt = at }
