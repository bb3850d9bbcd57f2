package holdfast

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// serveTLS starts a server that counts its requests. It returns the URL, and the counter.
func serveTLS(t *testing.T, certificate tls.Certificate) (string, *atomic.Int32) {
	var requests atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusNoContent)
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL, &requests
}

// newCertificate creates a certificate with a unique subject. It is self-signed if issuer is nil.
func newCertificate(t *testing.T, template x509.Certificate, issuer *tls.Certificate) tls.Certificate {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	wantError(t, err, nil)
	template.SerialNumber, template.Subject.CommonName = big.NewInt(1), hex.EncodeToString(public)
	template.NotAfter, template.BasicConstraintsValid = time.Now().Add(time.Hour), true
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: &template, PrivateKey: private}
	}
	der, err := x509.CreateCertificate(rand.Reader, &template, issuer.Leaf, public, issuer.PrivateKey)
	wantError(t, err, nil)
	leaf, err := x509.ParseCertificate(der)
	wantError(t, err, nil)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf}
}

func TestKeyIsSentOnlyToThePinnedServerAndIsReloadedForANewPin(t *testing.T) {
	clearEnvironment(t)
	certificate := newCertificate(t, x509.Certificate{}, nil)
	url, requests := serveTLS(t, certificate)
	key := otherKey
	client, err := New(Config{Nodes: []string{url}, KeyFunc: func() (string, error) { return key, nil }})
	wantError(t, err, nil)
	pin := sha256.Sum256(certificate.Leaf.RawSubjectPublicKeyInfo)
	key = makeKey(pin[:])

	transport := client.cluster.transport
	_, err = transport.send(background, &node{url: url}, request{})
	if !errors.Is(err, errWrongCluster) || requests.Load() != 0 {
		t.Fatalf("got %v after %d requests", err, requests.Load())
	}
	transport.credentials.awaitPending(background)
	_, err = transport.send(background, &node{url: url}, request{})
	wantError(t, err, nil)
}

func TestIdentityTokenIsSentOnlyToAVerifiedServer(t *testing.T) {
	clearEnvironment(t)
	loopback := x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	cluster, rotated := newCertificate(t, x509.Certificate{}, nil), newCertificate(t, x509.Certificate{}, nil)
	ca := newCertificate(t, x509.Certificate{IsCA: true}, nil)
	otherHost := newCertificate(t, x509.Certificate{DNSNames: []string{"holdfast"}}, &ca)
	var bundle []byte
	for _, trusted := range []tls.Certificate{ca, cluster, rotated, otherHost} {
		bundle = append(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: trusted.Leaf.Raw})...)
	}
	caFile := filepath.Join(t.TempDir(), "ca.pem")
	wantError(t, os.WriteFile(caFile, bundle, 0o600), nil)

	for name, test := range map[string]struct {
		server tls.Certificate
		caFile string
		want   int32
	}{
		"the cluster":                    {cluster, caFile, 1},
		"the cluster after a rotation":   {rotated, caFile, 1},
		"a proxy that the CA has signed": {newCertificate(t, loopback, &ca), caFile, 1},
		"a certificate for another host": {otherHost, caFile, 0},
		"the certificate of the CA":      {ca, caFile, 0},
		"another cluster":                {newCertificate(t, loopback, nil), caFile, 0},
		"the cluster without a CA file":  {cluster, "", 0},
	} {
		url, requests := serveTLS(t, test.server)
		client, err := New(Config{Nodes: []string{url}, Key: token, CAFile: test.caFile})
		wantError(t, err, nil)
		_, err = client.cluster.transport.send(background, &node{url: url}, request{})
		client.cluster.transport.credentials.awaitPending(background)
		if got := requests.Load(); got != test.want {
			t.Errorf("%s: got %d requests and error %v, want %d requests", name, got, err, test.want)
		}
	}
}

func TestFilesAndVariablesMayHaveAByteOrderMarkAndCRLF(t *testing.T) {
	clearEnvironment(t)
	certificate := newCertificate(t, x509.Certificate{}, nil)
	url, requests := serveTLS(t, certificate)
	keyFile, caFile := filepath.Join(t.TempDir(), "key"), filepath.Join(t.TempDir(), "ca.pem")
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate[0]}))
	fromWindows := func(text string) string { return "\ufeff" + strings.ReplaceAll(text+"\n", "\n", "\r\n") }
	for path, text := range map[string]string{keyFile: token, caFile: ca} {
		wantError(t, os.WriteFile(path, []byte(fromWindows(text)), 0o600), nil)
	}
	for name, value := range map[string]string{"HTTP": url, "KEY_FILE": keyFile, "CA_FILE": caFile} {
		t.Setenv("HOLDFAST_"+name, fromWindows(value))
	}
	client := must(New(Config{}))
	must(client.cluster.transport.send(background, &node{url: client.config.Nodes[0]}, request{}))
	wantEqual(t, "requests", requests.Load(), 1)
	wantEqual(t, "key from the file", client.cluster.transport.credentials.current.key, token)
	t.Setenv("HOLDFAST_KEY", fromWindows(otherKey))
	wantEqual(t, "key from the variable", must(Config{}.loadCredentials()).key, otherKey)
}

func TestFileInAnotherEncodingIsRejected(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	for _, name := range []string{"HOLDFAST_KEY_FILE", "HOLDFAST_CA_FILE"} {
		clearEnvironment(t)
		t.Setenv(name, file)
		for _, content := range []string{"\xff\xfeh\x00", "\xfe\xff\x00h", "h\x00f\x00", "Z\xfcrich"} {
			wantError(t, os.WriteFile(file, []byte(content), 0o600), nil)
			if _, err := New(Config{Nodes: []string{"https://a"}}); err == nil || !strings.HasSuffix(err.Error(), "save it as UTF-8") {
				t.Errorf("%s with %q: got %v", name, content, err)
			}
		}
	}
}

func TestKeyFileThatBecomesEmptyDoesNotRemoveTheKey(t *testing.T) {
	cache := credentialCache{
		current: credentials{key: otherKey},
		load:    func() (credentials, error) { return credentials{awaitsKey: true}, nil },
		now:     func() time.Duration { return 0 },
		logf:    func(string, ...any) {},
	}
	_, err := cache.reload(background)
	wantEqual(t, "failed", err != nil, true)
	wantEqual(t, "key", cache.get(background).key, otherKey)
}

func TestIdentityTokenIsRecognizedByItsHeader(t *testing.T) {
	for header, want := range map[string]bool{`{"alg":"ES256"}`: true, "\n {}": true, "[]": false, "text": false} {
		if got := isIdentityToken(base64.RawURLEncoding.EncodeToString([]byte(header)) + ".e30.c2ln"); got != want {
			t.Errorf("header %q: got %v", header, got)
		}
	}
}

func TestFailedReloadIsLoggedOnceAndAgainAfterASuccess(t *testing.T) {
	var failure error
	warnings := 0
	cache := credentialCache{
		load: func() (credentials, error) { return credentials{}, failure },
		now:  func() time.Duration { return 0 },
		logf: func(string, ...any) { warnings++ },
	}
	for i, step := range []struct {
		failure  error
		warnings int
	}{{os.ErrNotExist, 1}, {os.ErrNotExist, 1}, {nil, 1}, {os.ErrNotExist, 2}} {
		failure = step.failure
		_, err := cache.reload(background)
		wantError(t, err, step.failure)
		if warnings != step.warnings {
			t.Fatalf("reload %d: got %d warnings, want %d", i+1, warnings, step.warnings)
		}
	}
}
