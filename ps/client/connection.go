package client

import (
	"context"
	"net"
	"sync/atomic"

	"google.golang.org/grpc"
)

// busyBytes is more than pings and their answers take, and far less than the slowest link carries during one.
const busyBytes = 32 << 10

// connection knows its socket, so that a slow one can be told from a silent one.
type connection struct {
	*grpc.ClientConn
	// socket is nil if the caller of Dial has brought a dialer.
	socket atomic.Pointer[net.TCPConn]
}

func (c *connection) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if socket, ok := conn.(*net.TCPConn); ok {
		c.socket.Store(socket)
	}
	return conn, err
}
