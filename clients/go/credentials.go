package holdfast

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	systemCA      = "default"
	dialTimeout   = 20 * time.Second
	maxTokenBytes = 16384
)

var (
	errWrongCluster = errors.New("the server's certificate is not the cluster's")
	errRequiresTLS  = errors.New(
		"holdfast: keys and identity tokens are sent only over TLS: node URLs must start with https://",
	)
	threeSegments = regexp.MustCompile(`^([\w-]+)\.[\w-]+\.[\w-]+$`)
)

// credentials authenticate the client and the cluster to each other.
type credentials struct {
	key       string // An access key or an identity token. May be empty.
	awaitsKey bool   // Whether the key file is empty.
	trust
}

// A trust determines how a node is verified before credentials are sent to it.
type trust struct {
	keyPin  string // From the access key: the first half of the SHA-256 hash of the nodes' public key, in hex.
	ca      string // Certificates in PEM, systemCA, or empty.
	isToken bool
}

// loadCredentials reads the current key and CA file, falling back to the environment. Its errors never contain the key.
func (c Config) loadCredentials() (loaded credentials, err error) {
	if loaded, err = c.loadKey(); err == nil {
		loaded.ca, err = c.readCA()
	}
	return loaded, err
}

// loadKey is like loadCredentials, without the CA file.
func (c Config) loadKey() (loaded credentials, err error) {
	text, origin, err := c.readKey()
	if err != nil {
		return loaded, fmt.Errorf("holdfast: reading the access key or identity token: %w", err)
	}
	loaded.key = trim(text)
	switch loaded.isToken = isIdentityToken(loaded.key); {
	case loaded.key == "" && c.Key == "" && c.KeyFunc == nil:
		loaded.awaitsKey = origin != ""
	case !loaded.isToken:
		loaded.keyPin, err = pinOfKey(loaded.key)
	case len(loaded.key) > maxTokenBytes:
		err = fmt.Errorf("is an identity token of more than %d bytes, which nodes reject", maxTokenBytes)
	}
	if err != nil {
		return loaded, fmt.Errorf("holdfast: %s %w", origin, err)
	}
	return loaded, nil
}

// isIdentityToken reports whether text has the form of a JWT, whose first segment is a JSON object.
func isIdentityToken(text string) bool {
	match := threeSegments.FindStringSubmatch(text)
	if match == nil {
		return false
	}
	header, _ := base64.RawURLEncoding.DecodeString(match[1])
	return bytes.HasPrefix(bytes.TrimLeft(header, " \t\r\n"), []byte("{"))
}

// readKey returns the configured key and the name of its source. The name is empty if no key is configured.
func (c Config) readKey() (text, origin string, err error) {
	key, file := variable("HOLDFAST_KEY"), variable("HOLDFAST_KEY_FILE")
	switch {
	case c.KeyFunc != nil:
		text, err = c.KeyFunc()
		return text, "the result of Config.KeyFunc", err
	case c.Key != "":
		return c.Key, "Config.Key", nil
	case key != "":
		return key, "HOLDFAST_KEY", nil
	case file != "":
		text, err = readText(file)
		return text, file, err
	}
	return "", "", nil
}

// readText reads a UTF-8 file. A bundle of concatenated files can have several byte order marks.
func readText(path string) (string, error) {
	data, err := os.ReadFile(path)
	if err == nil && (!utf8.Valid(data) || bytes.IndexByte(data, 0) >= 0) {
		return "", fmt.Errorf("%s is not UTF-8 text: save it as UTF-8", path)
	}
	return strings.ReplaceAll(string(data), byteOrderMark, ""), err
}

func (c Config) caPath() string {
	if c.CAFile != "" {
		return c.CAFile
	}
	return variable("HOLDFAST_CA_FILE")
}

func (c Config) readCA() (string, error) {
	path := c.caPath()
	if path == "" || path == systemCA {
		return path, nil
	}
	text, err := readText(path)
	if err != nil {
		return "", fmt.Errorf("holdfast: reading the CA file: %w", err)
	}
	if !x509.NewCertPool().AppendCertsFromPEM([]byte(text)) {
		return "", fmt.Errorf("holdfast: %s contains no PEM certificate", path)
	}
	return text, nil
}

// pinOfKey parses an access key: "hfk_" and, in base64url, a secret (16 bytes), a pin (16) and a checksum (4).
func pinOfKey(key string) (string, error) {
	data, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(key, "hfk_"))
	if err != nil || len(data) != 36 || len(key) != 52 {
		return "", errors.New("is not an access key (hfk_ and 48 characters) or an identity token (a JWT)")
	}
	if sum := sha256.Sum256(data[:32]); !bytes.Equal(sum[:4], data[32:]) {
		return "", errors.New("has an invalid checksum: copy the access key again")
	}
	if bytes.Equal(data[16:32], make([]byte, 16)) {
		return "", nil
	}
	return hex.EncodeToString(data[16:32]), nil
}

// pins returns the pins of the public keys that a node may present. An identity token has no pin, so the cluster's
// certificates in the CA file supply them. A cluster certificate is self-signed, and is not a CA.
func (t trust) pins() (pins []string) {
	if t.keyPin != "" {
		return []string{t.keyPin}
	}
	if !t.isToken {
		return nil
	}
	for block, rest := pem.Decode([]byte(t.ca)); block != nil; block, rest = pem.Decode(rest) {
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err == nil && !certificate.IsCA && bytes.Equal(certificate.RawIssuer, certificate.RawSubject) {
			pins = append(pins, pinOfCertificate(certificate))
		}
	}
	return pins
}

func pinOfCertificate(certificate *x509.Certificate) string {
	sum := sha256.Sum256(certificate.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:16])
}

// dialTLS connects to a server that has a pinned public key, or else to a server whose certificate a trusted CA has
// signed. An access key with a pin trusts CAs only if they were configured explicitly.
func (t trust) dialTLS(ctx context.Context, network, address, host string) (net.Conn, error) {
	dial := func(config *tls.Config) (net.Conn, error) {
		dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: config}
		return dialer.DialContext(ctx, network, address)
	}
	for _, pin := range t.pins() {
		if conn, err := dial(pinnedConfig(pin)); err == nil || t.ca == "" {
			return conn, err
		}
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: host}
	if t.ca != "" && t.ca != systemCA {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM([]byte(t.ca))
	}
	return dial(config)
}

func pinnedConfig(pin string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		// A node has several certificates during a key rotation. The server name selects one.
		ServerName:         pin,
		InsecureSkipVerify: true, // The pin replaces the checks of name, dates and chain.
		VerifyConnection: func(state tls.ConnectionState) error {
			if pinOfCertificate(state.PeerCertificates[0]) != pin {
				return errWrongCluster
			}
			return nil
		},
	}
}
