package holdfast

import (
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
	"os/user"
	"strings"
	"time"
)

// Config configures a [Client]. Every field is optional.
type Config struct {
	// Nodes are the base URLs of the nodes, such as "http://127.0.0.1:8081".
	// Each address of a host name counts as a node. The default is HOLDFAST_HTTP, separated by commas.
	Nodes []string

	// NodesOrdered makes the client try the nodes in the given order, instead of a random one. List the nearest first.
	// HOLDFAST_NODES_ORDERED=true has the same effect.
	NodesOrdered bool

	// TTL is how long a lock stays held after its holder crashes. The default is 15 seconds.
	TTL time.Duration

	// Label is the display name of this holder. The default is the user, host and process ID.
	Label string

	// Key is an access key or an identity token. It is sent only over TLS, and only to a node that was verified.
	// The default is HOLDFAST_KEY, or the file that HOLDFAST_KEY_FILE names. With a key or token from any of
	// these sources, New rejects http:// nodes.
	Key string

	// KeyFunc returns the current access key or identity token, and takes precedence over Key. The client calls it,
	// or else reads the key file again, when a node rejects the result, and before it sends an identity token that it
	// read over 5 seconds ago. Calls never overlap, so the function must not block indefinitely.
	KeyFunc func() (string, error)

	// CAFile is a PEM file with CAs to trust, or "default" for the system trust store. With an identity token, the
	// file can contain the cluster's certificate instead. The default is HOLDFAST_CA_FILE.
	CAFile string

	// Transport replaces the HTTP transport. The replacement is responsible for verifying the nodes, and for
	// choosing among the addresses of a host name. After a failure, the client calls its CloseIdleConnections method, if
	// it has one, and stops net/http from reusing the HTTP/2 connection. So prefer a transport that the rest of
	// the program does not use. Another HTTP/2 implementation needs pings.
	Transport http.RoundTripper

	// DisableStreaming makes the client send every request over HTTP, instead of over one WebSocket.
	// HOLDFAST_STREAMING=false and a custom Transport have the same effect.
	DisableStreaming bool

	// DisableSpare stops the client from keeping a second WebSocket for failover, for a proxy that limits connections.
	// A failover then has to wait for a new connection. HOLDFAST_SPARE=false has the same effect.
	DisableSpare bool

	// Logf receives warnings, for example when no node has responded for 3 seconds. The default is [log.Printf].
	// If it blocks, the client continues without it.
	Logf func(format string, args ...any)
}

// normalize validates the configuration, and fills in the defaults.
func (c Config) normalize() (Config, error) {
	nodes := c.Nodes
	if len(nodes) == 0 {
		nodes = strings.FieldsFunc(variable("HOLDFAST_HTTP"), func(r rune) bool { return r == ',' || r == ' ' })
	}
	if len(nodes) == 0 {
		return c, errors.New("holdfast: no nodes: set Config.Nodes or HOLDFAST_HTTP")
	}
	c.Nodes = make([]string, len(nodes))
	for i, node := range nodes {
		parsed, err := url.Parse(node)
		switch {
		case strings.Contains(node, "@"):
			return c, errors.New("holdfast: a node URL must not contain a user name or password")
		case err != nil || parsed.Host == "" || (parsed.Scheme != "http" && parsed.Scheme != "https"):
			return c, fmt.Errorf("holdfast: %q is not a node URL such as http://127.0.0.1:8081", node)
		case parsed.Scheme == "http" && (c.Key != "" || c.KeyFunc != nil):
			return c, errRequiresTLS
		}
		c.Nodes[i] = strings.TrimRight(parsed.String(), "/")
	}
	if c.TTL == 0 {
		c.TTL = 15 * time.Second
	}
	if c.Label == "" {
		c.Label = defaultLabel()
	}
	if c.Logf == nil {
		c.Logf = log.Printf
	}
	return c, nil
}

func (c Config) disablesStreaming() bool {
	return !c.isOn("HOLDFAST_STREAMING", true) || c.DisableStreaming
}

func (c Config) disablesSpare() bool { return !c.isOn("HOLDFAST_SPARE", true) || c.DisableSpare }
func (c Config) ordersNodes() bool   { return c.isOn("HOLDFAST_NODES_ORDERED", false) || c.NodesOrdered }

// isOn returns the value of a boolean environment variable.
func (c Config) isOn(name string, byDefault bool) bool {
	switch value := variable(name); strings.ToLower(value) {
	case "true", "1":
		return true
	case "false", "0":
		return false
	case "":
	default:
		c.Logf("holdfast: ignoring %s=%q: the value must be true or false", name, value)
	}
	return byDefault
}

const byteOrderMark = "\ufeff"

func trim(text string) string { return strings.TrimSpace(strings.TrimPrefix(text, byteOrderMark)) }

// variable returns an environment variable, or an empty string.
func variable(name string) string { return trim(os.Getenv(name)) }

func (c Config) hasNode(scheme string) bool {
	for _, node := range c.Nodes {
		if strings.HasPrefix(node, scheme) {
			return true
		}
	}
	return false
}

func defaultLabel() string {
	name := fmt.Sprint("uid ", os.Getuid())
	if current, err := user.Current(); err == nil {
		name = current.Username
	}
	host, _ := os.Hostname()
	return labelWithPID(name + "@" + host)
}

func labelWithPID(prefix string) string {
	if len(prefix) > 100 { // A label has at most 128 bytes.
		prefix = strings.ToValidUTF8(prefix[:100], "")
	}
	return fmt.Sprintf("%s pid %d", prefix, os.Getpid())
}
