package holdfast

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/gorilla/websocket"
)

// batchBytes is below the frame limit of common gateways. Only a single request can exceed it.
const batchBytes = 32_768

var errTooLarge = errors.New("the request exceeds the message limit")

// A messageConn is the part of a WebSocket that a stream uses.
type messageConn interface {
	ReadMessage() (kind int, data []byte, err error)
	WriteMessage(kind int, data []byte) error
}

// A nodeState is the content of a node event.
type nodeState struct {
	NodeID, LeaderID string
	ClusterID        string // Empty if the node has not confirmed it.
	Ready            bool
	API              int32
	Limits           struct {
		MessageBytes, MessageRequests int
		IdleMs                        int64
		Sessions                      *int
	}
}

// An item is a response or an event.
type item struct {
	ID     int64 `json:"id"`
	Status int   `json:"status"`
	Event  string
	response
	nodeState
}

// A messageWriter packs requests into as few messages as the limits allow.
type messageWriter struct {
	conn    messageConn
	encoder *json.Encoder // Writes to body.
	body    bytes.Buffer
	data    []byte // The requests, each preceded by a comma.
	count   int
	err     error
}

func newMessageWriter(conn messageConn) *messageWriter {
	w := &messageWriter{conn: conn}
	w.encoder = json.NewEncoder(&w.body)
	return w
}

func (w *messageWriter) add(a *attempt, node *nodeState) error {
	const maxEnvelopeBytes = 64 // The ID, the operation and the punctuation.
	w.body.Reset()
	if err := w.encoder.Encode(a.body); err != nil {
		return err
	}
	size := w.body.Len() + maxEnvelopeBytes
	if size > node.Limits.MessageBytes {
		return errTooLarge
	}
	size += len(w.data)
	if size >= batchBytes || size > node.Limits.MessageBytes || w.count >= node.Limits.MessageRequests {
		w.flush()
	}
	w.data = strconv.AppendInt(append(w.data, `,{"id":`...), a.id, 10)
	w.data = append(append(append(w.data, `,"op":"`...), a.op...), '"')
	if a.body != nil {
		w.data = append(append(w.data, ','), w.body.Bytes()[len("{"):w.body.Len()-len("}\n")]...)
	}
	w.data = append(w.data, '}')
	w.count++
	return nil
}

func (w *messageWriter) flush() {
	if w.count > 0 && w.err == nil {
		w.data[0] = '['
		w.err = w.conn.WriteMessage(websocket.TextMessage, append(w.data, ']'))
	}
	w.data, w.count = w.data[:0], 0
}

func readItems(conn messageConn) (items []*item, err error) {
	_, data, err := conn.ReadMessage()
	if err != nil {
		return nil, err
	}
	// An unknown event may use a known field name with another type. Unmarshal then skips only that field.
	if err := json.Unmarshal(data, &items); err != nil && len(items) == 0 {
		return nil, fmt.Errorf("malformed message: %w", err)
	}
	return items, nil
}
