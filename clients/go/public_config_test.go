package holdfast_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "holdfast"
	"holdfast/holdfasttest"
)

func TestInvalidConfigIsRejectedWithoutShowingSecrets(t *testing.T) {
	ClearEnvironment(t)
	encrypted := []string{"https://node"}
	for want, config := range map[string]Config{
		"no nodes":              {},
		"not a node URL":        {Nodes: []string{"127.0.0.1:7081"}},
		"or password":           {Nodes: []string{"https://ann:secret@node"}},
		"start with https://":   {Nodes: []string{"http://a"}, Key: IdentityToken},
		"more than 16384 bytes": {Nodes: encrypted, Key: IdentityToken + strings.Repeat("secret", 2800)},
		"or an identity token":  {Nodes: encrypted, Key: IdentityToken + ".secret"},
		"sent only over TLS":    {Nodes: []string{"https://a", "http://b"}, Key: AccessKey},
		"not an access key":     {Nodes: encrypted, Key: AccessKey[:51]},
		"invalid checksum":      {Nodes: encrypted, Key: strings.Replace(AccessKey, "c3Nz", "c3Ny", 1)},
		"no PEM certificate":    {Nodes: encrypted, CAFile: os.DevNull},
	} {
		_, err := New(config)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		} else if strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), AccessKey[12:50]) {
			t.Errorf("%q shows a secret", err)
		}
	}
}

func TestAccessKeyInTheEnvironmentRejectsAPlainNodeButNotTheTestCluster(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key")
	WantError(t, os.WriteFile(file, []byte(AccessKey), 0o600), nil)
	for name, value := range map[string]string{"HOLDFAST_KEY": AccessKey, "HOLDFAST_KEY_FILE": file} {
		ClearEnvironment(t)
		t.Setenv(name, value)
		for _, nodes := range [][]string{{"http://a"}, {"https://a", "http://b"}} {
			if _, err := New(Config{Nodes: nodes}); err == nil || !strings.Contains(err.Error(), "sent only over TLS") {
				t.Errorf("%s with %v: got %v", name, nodes, err)
			}
		}
		var cluster holdfasttest.Cluster
		WantError(t, Must(cluster.Client("test").Acquire(background, "x")).Release(background), nil)
	}
}

func TestIdentityTokenInTheEnvironmentRejectsAPlainNode(t *testing.T) {
	ClearEnvironment(t)
	t.Setenv("HOLDFAST_KEY", IdentityToken)
	for _, nodes := range [][]string{{"http://a"}, {"https://a", "http://b"}} {
		if _, err := New(Config{Nodes: nodes}); err == nil || !strings.Contains(err.Error(), "sent only over TLS") {
			t.Errorf("%v: got %v", nodes, err)
		}
	}
}

func TestEmptyKeyFileAllowsAPlainNode(t *testing.T) {
	ClearEnvironment(t)
	t.Setenv("HOLDFAST_KEY_FILE", os.DevNull)
	_, err := New(Config{Nodes: []string{"http://a", "https://b"}})
	WantError(t, err, nil)
}
