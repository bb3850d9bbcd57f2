package holdfast

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"
)

func makeKey(pin []byte) string {
	content := append([]byte(strings.Repeat("s", 16)), pin[:16]...)
	sum := sha256.Sum256(content)
	return "hfk_" + base64.RawURLEncoding.EncodeToString(append(content, sum[:4]...))
}

const token = "eyJhbGciOiJFUzI1NiJ9.e30.c2ln-_"

var otherKey = makeKey([]byte("another cluster."))

func clearEnvironment(t *testing.T) {
	for _, name := range []string{"HOLDFAST_HTTP", "HOLDFAST_KEY", "HOLDFAST_KEY_FILE", "HOLDFAST_CA_FILE"} {
		t.Setenv(name, "")
	}
}

// hold acquires locks whose renewal is due after 20 minutes.
func (h *harness) hold(count int) []*Lock {
	locks := make([]*Lock, count)
	for i := range locks {
		locks[i] = h.acquire(fmt.Sprint("lock-", i), WithTTL(time.Hour), WithWait(0))
	}
	return locks
}

func (h *harness) awaitRenewals(locks []*Lock) {
	h.t.Helper()
	for _, lock := range locks {
		h.eventually("the lock is renewed", func() bool { return lock.Remaining() == 54*time.Minute })
	}
}
