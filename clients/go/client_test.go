package holdfast

import (
	"net/http"
	"testing"

	"holdfast/internal/memory"
)

func TestHostNamesAreResolvedUnlessACustomTransportSelectsTheAddresses(t *testing.T) {
	for _, transport := range []http.RoundTripper{nil, &memory.Server{}} {
		client := must(New(Config{Nodes: []string{"http://a"}, Transport: transport}))
		wantEqual(t, "resolves", client.cluster.nodes.lookup != nil, transport == nil)
	}
}
