package graft

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
	"time"
)

const (
	contentType = "application/vnd.graft.frames"
	// A node sends a frame every second while a request runs.
	nodeTimeout = 5 * time.Second
	// A proxy may hold those frames back, so a POST probes its node after this much silence.
	probeInterval = 2 * time.Second
	// The slowest upload that counts as progress, and the part of it that can still be in the system's buffers.
	uploadBytesPerSecond = 64 << 10
	bufferedBytesMax     = 4 << 20
)

// A statusError is an HTTP response that contains no frames.
type statusError struct {
	*http.Response
	body []byte
}

func (e *statusError) Error() string { return "HTTP " + e.Status }

// Every HTTP response of a node has this header.
func (e *statusError) isFromNode() bool { return e.Header.Get("X-Rqlite-Version") != "" }

func newStatusError(reply *http.Response) error {
	e := &statusError{Response: reply}
	// The rest of a page that isn't an error could take any time to arrive.
	if reply.StatusCode >= 400 {
		e.body, _ = io.ReadAll(io.LimitReader(reply.Body, 4096))
	}
	return e
}

// A transport carries frames to one node, on an upgraded socket or in POST requests. Close it after any error.
type transport struct {
	connector  *connector
	host       string
	tcp        *net.TCPConn
	socket     net.Conn // with TLS, if any
	reader     *bufio.Reader
	isUpgraded bool
	isProbe    bool
	willClose  bool
	buffered   int             // the bytes of the request that may not have arrived yet
	ctx        context.Context // of the current request
}

func dial(ctx context.Context, c *connector, host, address string) (*transport, error) {
	limited, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	socket, err := new(net.Dialer).DialContext(limited, "tcp", address)
	if err != nil {
		return nil, err
	}
	t := &transport{connector: c, host: host, tcp: socket.(*net.TCPConn), socket: socket}
	t.reader = bufio.NewReaderSize(t, 16<<10)
	if c.tls != nil {
		settings := c.tls.Clone()
		settings.ServerName, _, _ = net.SplitHostPort(host)
		secure := tls.Client(socket, settings)
		if err := secure.HandshakeContext(limited); err != nil {
			t.close()
			return nil, err
		}
		t.socket = secure
	}
	return t, nil
}

// Closing the TLS layer would wait to send an alert.
func (t *transport) close() { t.tcp.Close() }

// isReusable reports whether the peer has kept the idle socket open. Otherwise a request would have an unknown outcome.
func (t *transport) isReusable() bool { return t.reader.Buffered() == 0 && !hasInput(t.tcp) }

// watch closes the socket, which cancels its request, if the context ends before the returned function is called.
func (t *transport) watch(ctx context.Context) (stop func()) {
	if t.ctx = ctx; ctx.Done() == nil {
		return func() {}
	}
	stopWatching := afterFunc(ctx, t.close)
	return func() {
		// A socket that is being closed is never used again.
		if !stopWatching() {
			t.willClose = true
		}
	}
}

// Read waits for any time, as long as the node shows that it is alive.
func (t *transport) Read(buffer []byte) (int, error) {
	for {
		timeout, probes := probeInterval, !t.isUpgraded && !t.isProbe
		if !probes {
			timeout = nodeTimeout + time.Duration(t.buffered)*time.Second/uploadBytesPerSecond
		}
		t.buffered = 0
		_ = t.socket.SetReadDeadline(time.Now().Add(timeout))
		count, err := t.socket.Read(buffer)
		if count > 0 || !probes || !errors.Is(err, os.ErrDeadlineExceeded) {
			return count, err
		}
		if err := t.probe(); err != nil {
			return 0, err
		}
	}
}

func (t *transport) Write(data []byte) (sent int, err error) {
	for sent < len(data) && err == nil {
		block := data[sent:]
		if len(block) > 4*uploadBytesPerSecond {
			block = block[:4*uploadBytesPerSecond]
		}
		_ = t.socket.SetWriteDeadline(time.Now().Add(nodeTimeout))
		var count int
		count, err = t.socket.Write(block)
		sent += count
	}
	if t.buffered = sent; sent > bufferedBytesMax {
		t.buffered = bufferedBytesMax
	}
	return sent, err
}

func (t *transport) probe() error {
	// A name can have several addresses, and a probe must reach this node.
	probe, err := dial(t.ctx, t.connector, t.host, t.tcp.RemoteAddr().String())
	if errors.Is(err, syscall.ECONNREFUSED) {
		// A node that is stopping closes its port, but still completes its requests.
		return nil
	}
	if err != nil {
		return err
	}
	defer probe.close()
	defer probe.watch(t.ctx)()
	probe.isProbe = true
	_, err = probe.send(http.MethodGet, http.Header{}, nil)
	return err
}

func (t *transport) send(method string, header http.Header, body []byte) (*http.Response, error) {
	c := t.connector
	if c.authorization != "" && !t.isProbe {
		header.Set("Authorization", c.authorization)
	}
	if c.database != "" {
		header.Set("X-Namespace", c.database)
	}
	if id := c.databaseID.Load(); id != nil {
		header.Set("X-Graft-Database-Id", *id)
	}
	message := &http.Request{Method: method, URL: &url.URL{Host: t.host, Path: "/v4-graft"}, Header: header}
	if body != nil {
		message.Body, message.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	}
	err := message.Write(t)
	for err == nil {
		var reply *http.Response
		reply, err = http.ReadResponse(t.reader, message)
		if err == nil && (reply.StatusCode >= 200 || reply.StatusCode == http.StatusSwitchingProtocols) {
			return reply, nil
		}
	}
	return nil, err
}

func (t *transport) pinDatabase(reply *http.Response) {
	if id := reply.Header.Get("X-Graft-Database-Id"); id != "" {
		t.connector.databaseID.CompareAndSwap(nil, &id)
	}
}

func (t *transport) upgrade(ctx context.Context) error {
	defer t.watch(ctx)()
	reply, err := t.send(http.MethodGet, http.Header{"Connection": {"Upgrade"}, "Upgrade": {"graft"}}, nil)
	if err != nil {
		return err
	}
	if reply.StatusCode != http.StatusSwitchingProtocols {
		return newStatusError(reply)
	}
	t.pinDatabase(reply)
	t.isUpgraded = true
	return nil
}

func (t *transport) exchange(ctx context.Context, frame []byte) (*response, error) {
	defer t.watch(ctx)()
	if t.isUpgraded {
		if _, err := t.Write(frame); err != nil {
			return nil, err
		}
		return readResponse(t.reader)
	}

	// Without Accept-Encoding, a proxy may compress the response (RFC 9110, section 12.5.3).
	header := http.Header{"Content-Type": {contentType}, "Accept-Encoding": {"identity"}}
	reply, err := t.send(http.MethodPost, header, frame)
	if err != nil {
		return nil, err
	}
	if reply.StatusCode != http.StatusOK || !strings.HasPrefix(reply.Header.Get("Content-Type"), contentType) {
		return nil, newStatusError(reply)
	}
	t.pinDatabase(reply)
	body := bufio.NewReader(reply.Body)
	result, err := readResponse(body)
	if err == nil {
		_, end := body.ReadByte()
		t.willClose = reply.Close || end != io.EOF
	}
	return result, err
}
