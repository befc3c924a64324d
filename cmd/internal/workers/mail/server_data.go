package mail

import (
	"bufio"
	"bytes"
	"io"
	"net"
)

// The text of DATA bypasses go-smtp, whose reader (0.26) misses the end of a line after two CRs. It
// then keeps a doubled dot, or waits forever for a message that has ended.

const endOfData = ".\r\n"

// Read gives go-smtp the commands, and the chunks of BDAT. It stops after each line that may be the
// command DATA, or go-smtp would buffer the start of the text.
func (c *conn) Read(p []byte) (int, error) {
	if c.ending.Len() > 0 {
		return c.ending.Read(p)
	}
	if _, err := c.in.Peek(1); err != nil {
		return 0, err
	}

	ahead, _ := c.in.Peek(min(len(p), c.in.Buffered())) // it cannot fail
	n := 0
	for line := range bytes.Lines(ahead) {
		n += len(line)
		mayBeData := c.isWithinLine || line[0] == 'D' || line[0] == 'd'
		c.isWithinLine = !bytes.HasSuffix(line, []byte("\n"))
		if mayBeData {
			break
		}
	}

	if !c.admit(ahead[:n]) {
		c.Close()
		_, _ = c.in.Discard(c.in.Buffered()) // go-smtp may read again
		return 0, net.ErrClosed
	}
	return c.in.Read(p[:n])
}

// copyData copies the text that follows DATA (RFC 5321, section 4.5.2), and leaves an empty one for
// go-smtp. Only CR LF ends a line: after a bare LF, a dot could smuggle in a second message.
func (c *conn) copyData(w io.Writer) error {
	out := bufio.NewWriterSize(w, readBuffer)
	isLineStart, followsCR := true, false
	for {
		piece, err := c.in.ReadSlice('\n')
		if err != nil && err != bufio.ErrBufferFull {
			return err
		}
		if isLineStart && string(piece) == endOfData {
			c.ending.Reset(endOfData)
			return out.Flush()
		}

		text := piece
		if isLineStart {
			text = bytes.TrimPrefix(piece, []byte("."))
		}
		if _, err := out.Write(text); err != nil {
			return err
		}
		isLineStart = bytes.HasSuffix(piece, []byte("\r\n")) || followsCR && piece[0] == '\n'
		followsCR = bytes.HasSuffix(piece, []byte("\r"))
	}
}
