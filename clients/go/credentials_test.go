package holdfast

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

func makeKey(pin []byte) string {
	content := append([]byte(strings.Repeat("s", 16)), pin[:16]...)
	sum := sha256.Sum256(content)
	return "hfk_" + base64.RawURLEncoding.EncodeToString(append(content, sum[:4]...))
}

var otherKey = makeKey([]byte("another cluster."))

func clearEnvironment(t *testing.T) {
	for _, name := range []string{"HOLDFAST_HTTP", "HOLDFAST_KEY", "HOLDFAST_KEY_FILE", "HOLDFAST_CA_FILE"} {
		t.Setenv(name, "")
	}
}

func TestKeyIsSentOnlyToThePinnedServerAndIsReloadedForANewPin(t *testing.T) {
	clearEnvironment(t)
	var requests atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusNoContent)
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	key := otherKey
	client, err := New(Config{Nodes: []string{server.URL}, KeyFunc: func() (string, error) { return key, nil }})
	wantError(t, err, nil)

	_, err = client.cluster.transport.send(background, server.URL, request{})
	if !errors.Is(err, errWrongCluster) || requests.Load() != 0 {
		t.Fatalf("got %v after %d requests", err, requests.Load())
	}

	pin := sha256.Sum256(server.Certificate().RawSubjectPublicKeyInfo)
	key = makeKey(pin[:])
	_, err = client.cluster.transport.send(background, server.URL, request{})
	wantError(t, err, nil)
}

func TestKeyFileIsReadAsEditorsSaveIt(t *testing.T) {
	clearEnvironment(t)
	path := filepath.Join(t.TempDir(), "key")
	t.Setenv("HOLDFAST_KEY_FILE", path)
	utf16 := "\xff\xfe" + strings.Join(strings.Split(otherKey+"\r\n", ""), "\x00") + "\x00"
	for _, content := range []string{otherKey + "\n", "\xef\xbb\xbf" + otherKey + "\r\n", utf16} {
		wantError(t, os.WriteFile(path, []byte(content), 0o600), nil)
		if loaded, err := (Config{}).loadCredentials(); loaded.key != otherKey || err != nil {
			t.Errorf("%q: got %q, %v", content, loaded.key, err)
		}
	}
}

func TestInvalidConfigIsRejectedWithoutShowingSecrets(t *testing.T) {
	clearEnvironment(t)
	encrypted := []string{"https://node"}
	for want, config := range map[string]Config{
		"no nodes":           {},
		"not a node URL":     {Nodes: []string{"127.0.0.1:7081"}},
		"or password":        {Nodes: []string{"https://ann:secret@node"}},
		"only sent over TLS": {Nodes: []string{"https://a", "http://b"}, Key: otherKey},
		"not an access key":  {Nodes: encrypted, Key: otherKey[:51]},
		"invalid checksum":   {Nodes: encrypted, Key: strings.Replace(otherKey, "c3Nz", "c3Ny", 1)},
		"no PEM certificate": {Nodes: encrypted, CAFile: os.DevNull},
	} {
		_, err := New(config)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		} else if strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), otherKey[12:50]) {
			t.Errorf("%q shows a secret", err)
		}
	}
}
