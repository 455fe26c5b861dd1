package network

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"
)

// Signs are what the dialer of a life lane knows of its SYN.
type Signs struct {
	Port         uint16
	Segment      uint16 // the maximum segment size
	Since, Until uint32 // the first and the last time stamp that it can have
}

// SignsBytes is the length of the encoded signs.
const SignsBytes = 12

// DrawSegment returns a maximum segment size for a life lane. The smallest packet that IPv6
// requires of a network leaves room for 1220 bytes.
func DrawSegment() uint16 { return 600 + rand.N[uint16](600) }

// SignsOf returns the signs of a connection that was dialed within the last moments, of that
// duration. Time stamps count milliseconds or microseconds.
func SignsOf(conn *net.TCPConn, segment uint16, moments time.Duration) Signs {
	now, err := stampOf(conn)
	if err != nil {
		return Signs{} // no SYN has these
	}
	return Signs{
		Port: uint16(conn.LocalAddr().(*net.TCPAddr).Port), Segment: segment,
		Since: now - uint32(moments.Microseconds()) - 2, Until: now + 1, // the kernel may set or clear the lowest bit
	}
}

// Encode returns the bytes for DecodeSigns.
func (s Signs) Encode() []byte {
	b := binary.LittleEndian.AppendUint16(nil, s.Port)
	b = binary.LittleEndian.AppendUint16(b, s.Segment)
	b = binary.LittleEndian.AppendUint32(b, s.Since)
	return binary.LittleEndian.AppendUint32(b, s.Until)
}

// DecodeSigns returns the signs in SignsBytes bytes.
func DecodeSigns(b []byte) Signs {
	le := binary.LittleEndian
	return Signs{le.Uint16(b), le.Uint16(b[2:]), le.Uint32(b[4:]), le.Uint32(b[8:])}
}

// Match returns nil if the headers of a SYN have these signs.
func (s Signs) Match(headers []byte) error {
	port, segment, stamp, err := ReadSYN(headers)
	switch {
	case err != nil:
		return err
	case segment != s.Segment:
		return fmt.Errorf("the segment size was %d when it was dialed, and is %d here", s.Segment, segment)
	case port != s.Port:
		return fmt.Errorf("the port was %d when it was dialed, and is %d here", s.Port, port)
	case stamp-s.Since > s.Until-s.Since: // they wrap around
		return errors.New("the time stamp is that of another machine")
	}
	return nil
}

var errNoSYN = errors.New("the packet that opened it was not saved")

// ReadSYN returns the source port, the maximum segment size and the time stamp in the headers
// of IP and TCP.
func ReadSYN(headers []byte) (port, segment uint16, stamp uint32, err error) {
	const ip4, ip6, tcp, protocol = 20, 40, 20, 6
	b := headers
	switch {
	case len(b) >= ip4 && b[0]>>4 == 4 && b[9] == protocol:
		b = b[min(len(b), int(b[0]&15)*4):]
	case len(b) >= ip6 && b[0]>>4 == 6 && b[6] == protocol:
		b = b[ip6:]
	default:
		return 0, 0, 0, errNoSYN
	}
	if len(b) < tcp {
		return 0, 0, 0, errNoSYN
	}
	size := int(b[12]>>4) * 4
	if size < tcp || size > len(b) {
		return 0, 0, 0, errNoSYN
	}
	port = binary.BigEndian.Uint16(b)
	stamped, options := false, b[tcp:size]
	for len(options) > 0 && options[0] != 0 {
		if options[0] == 1 {
			options = options[1:]
			continue
		}
		if len(options) < 2 || options[1] < 2 || int(options[1]) > len(options) {
			return 0, 0, 0, errNoSYN
		}
		switch kind, size := options[0], options[1]; {
		case kind == 2 && size == 4:
			segment = binary.BigEndian.Uint16(options[2:])
		case kind == 8 && size == 10:
			stamp, stamped = binary.BigEndian.Uint32(options[2:]), true
		}
		options = options[options[1]:]
	}
	if !stamped {
		return 0, 0, 0, errors.New("it has no time stamps")
	}
	return port, segment, stamp, nil
}

// Check returns nil if a connection is direct, by the signs that its dialer has written.
func Check(conn net.Conn, s Signs) error {
	headers, err := SavedSYN(conn)
	if err != nil {
		return err
	}
	return s.Match(headers)
}
