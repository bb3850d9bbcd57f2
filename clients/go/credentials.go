package holdfast

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"
)

const (
	systemCA    = "default"
	dialTimeout = 10 * time.Second
)

var errWrongCluster = errors.New("the server is not the cluster of this key")

// credentials authenticate the client and the cluster to each other.
type credentials struct {
	key string
	pin string // The first half of the SHA-256 hash of the nodes' public key, in hex. May be empty.
	ca  string // Certificates in PEM, systemCA, or empty.
}

// loadCredentials reads the current key and CA, falling back to the environment.
func (c Config) loadCredentials() (loaded credentials, err error) {
	text, origin, err := c.readKey()
	if err != nil {
		return loaded, fmt.Errorf("holdfast: reading the access key: %w", err)
	}
	if origin != "" {
		loaded.key = strings.TrimSpace(text)
		if loaded.pin, err = pinOfKey(loaded.key); err != nil {
			return loaded, fmt.Errorf("holdfast: %s %w", origin, err)
		}
	}
	loaded.ca, err = c.readCA()
	return loaded, err
}

// readKey returns an empty origin if no key is configured.
func (c Config) readKey() (text, origin string, err error) {
	key, file := os.Getenv("HOLDFAST_KEY"), os.Getenv("HOLDFAST_KEY_FILE")
	switch {
	case c.KeyFunc != nil:
		text, err = c.KeyFunc()
		return text, "the result of Config.KeyFunc", err
	case c.Key != "":
		return c.Key, "Config.Key", nil
	case key != "":
		return key, "HOLDFAST_KEY", nil
	case file != "":
		data, err := os.ReadFile(file)
		// Windows tools write byte order marks and UTF-16. A key is ASCII.
		return strings.NewReplacer("\xef\xbb\xbf", "", "\xff\xfe", "", "\x00", "").Replace(string(data)), file, err
	}
	return "", "", nil
}

func (c Config) readCA() (string, error) {
	path := c.CAFile
	if path == "" {
		path = os.Getenv("HOLDFAST_CA_FILE")
	}
	if path == "" || path == systemCA {
		return path, nil
	}
	pem, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("holdfast: reading the CA file: %w", err)
	}
	if !x509.NewCertPool().AppendCertsFromPEM(pem) {
		return "", fmt.Errorf("holdfast: %s contains no PEM certificate", path)
	}
	return string(pem), nil
}

// pinOfKey parses an access key: "hfk_" and, in base64url, a secret (16 bytes), a pin (16) and a checksum (4).
// Its errors never contain the key.
func pinOfKey(key string) (string, error) {
	data, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(key, "hfk_"))
	if err != nil || len(data) != 36 || len(key) != 52 {
		return "", errors.New("is not an access key: expected hfk_ and 48 characters")
	}
	if sum := sha256.Sum256(data[:32]); !bytes.Equal(sum[:4], data[32:]) {
		return "", errors.New("has an invalid checksum: copy the access key again")
	}
	if bytes.Equal(data[16:32], make([]byte, 16)) {
		return "", nil
	}
	return hex.EncodeToString(data[16:32]), nil
}

// dialTLS connects to a server that has the pinned key, or else to one whose certificate a CA has signed. With a pin,
// a CA is trusted only if it was configured explicitly.
func (c credentials) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	dial := func(config *tls.Config) (net.Conn, error) {
		dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: config}
		return dialer.DialContext(ctx, network, address)
	}
	if c.pin != "" {
		conn, err := dial(&tls.Config{
			MinVersion: tls.VersionTLS13,
			// A node has several certificates during a key rotation. The server name selects one.
			ServerName:         c.pin,
			InsecureSkipVerify: true, // The pin replaces the checks of name, dates and chain.
			VerifyConnection:   c.verifyPin,
		})
		if err == nil || c.ca == "" {
			return conn, err
		}
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.ca != "" && c.ca != systemCA {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM([]byte(c.ca))
	}
	return dial(config)
}

func (c credentials) verifyPin(state tls.ConnectionState) error {
	sum := sha256.Sum256(state.PeerCertificates[0].RawSubjectPublicKeyInfo)
	if hex.EncodeToString(sum[:16]) != c.pin {
		return errWrongCluster
	}
	return nil
}
