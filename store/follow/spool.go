package follow

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/shard"
)

// The spool is a row of frames: length (4 bytes) ‖ CRC-32C (4 bytes) ‖ body. The first body is the
// head, in msgpack. Each further one is a shard (2 bytes) and writes. An empty body is the last.
const (
	fileSpool   = "ROUND"
	fileWriting = "ROUND.tmp"

	frameHead = 8
	maxFrame  = 2 * shard.MaxEntryBytes
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errDamaged = errors.New("the file " + fileSpool + " is damaged")

type applyFunc = func(ring.ShardID, []shard.Write) error

// head describes a round.
type head struct {
	From     backup.Mark    `msgpack:"from"`
	To       backup.Mark    `msgpack:"to"`
	Reloaded []ring.ShardID `msgpack:"reloaded"` // these begin at the empty state
}

// spool is the local copy of one round.
type spool struct {
	fs  vfs.FS
	dir string
}

func (s spool) path(name string) string { return s.fs.PathJoin(s.dir, name) }

// write stores a round durably, as a whole or not at all.
func (s spool) write(h *head, download func(applyFunc) error) error {
	f, err := s.fs.Create(s.path(fileWriting), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}

	err = writeFrames(bufio.NewWriterSize(f, 256<<10), h, download)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		_ = s.fs.Remove(s.path(fileWriting)) // the next round replaces it anyway
		return err
	}

	if err := s.fs.Rename(s.path(fileWriting), s.path(fileSpool)); err != nil {
		return err
	}
	return s.syncDir()
}

func writeFrames(w *bufio.Writer, h *head, download func(applyFunc) error) error {
	body, err := msgpack.Marshal(h)
	if err != nil {
		return err
	}
	if err := writeFrame(w, body); err != nil {
		return err
	}

	err = download(func(of ring.ShardID, ws []shard.Write) error {
		body = binary.BigEndian.AppendUint16(body[:0], uint16(of))
		for i := range ws {
			body = shard.AppendWrite(body, &ws[i])
		}
		return writeFrame(w, body)
	})
	if err != nil {
		return err
	}

	if err := writeFrame(w, nil); err != nil {
		return err
	}
	return w.Flush()
}

// checksum covers the length too, so that a run of zeros is not taken for the last frame.
func checksum(length, body []byte) uint32 {
	return crc32.Update(crc32.Checksum(length, castagnoli), castagnoli, body)
}

func writeFrame(w *bufio.Writer, body []byte) error {
	b := binary.BigEndian.AppendUint32(make([]byte, 0, frameHead), uint32(len(body)))
	_, _ = w.Write(binary.BigEndian.AppendUint32(b, checksum(b, body))) // the error stays in w
	_, err := w.Write(body)
	return err
}

func readFrame(r io.Reader) ([]byte, error) {
	var b [frameHead]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return nil, explainRead(err)
	}
	n := binary.BigEndian.Uint32(b[:])
	if n > maxFrame {
		return nil, errDamaged
	}

	body := make([]byte, n)
	if _, err := io.ReadFull(r, body); err != nil {
		return nil, explainRead(err)
	}
	if checksum(b[:4], body) != binary.BigEndian.Uint32(b[4:]) {
		return nil, errDamaged
	}
	return body, nil
}

// explainRead takes only a file that is cut short for damaged. Damage costs the sink its restore
// point, which may be the last copy of the data, and a read that has failed may work next time.
func explainRead(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return fmt.Errorf("%w: %w", errDamaged, err)
	}
	return fmt.Errorf("cannot read the downloaded round: %w; if this lasts, check the disk, and "+
		"empty that file's directory", err)
}

// read passes the stored round to use. It does nothing if there is none.
func (s spool) read(use func(h *head, replay func(applyFunc) error) error) error {
	f, err := s.fs.Open(s.path(fileSpool))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer f.Close()

	r := bufio.NewReaderSize(f, 256<<10)
	body, err := readFrame(r)
	if err != nil {
		return err
	}
	var h head
	if msgpack.Unmarshal(body, &h) != nil {
		return errDamaged
	}
	return use(&h, func(apply applyFunc) error { return replayFrames(r, apply) })
}

func replayFrames(r io.Reader, apply applyFunc) error {
	for {
		body, err := readFrame(r)
		if err != nil || len(body) == 0 {
			return err
		}
		if len(body) < 2 {
			return errDamaged
		}

		ws, _, err := shard.DecodeWrites(body[2:], nil, math.MaxInt)
		if err != nil {
			return fmt.Errorf("%w: %w", errDamaged, err)
		}
		if err := apply(ring.ShardID(binary.BigEndian.Uint16(body)), ws); err != nil {
			return err
		}
	}
}

// remove removes the spool durably, and what an interrupted download has left. If an old spool came
// back, it could fit the sink's position again after a round that went backwards.
func (s spool) remove() error {
	_ = s.fs.Remove(s.path(fileWriting)) // mostly there is none
	err := s.fs.Remove(s.path(fileSpool))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return s.syncDir()
}

func (s spool) syncDir() error {
	d, err := s.fs.OpenDir(s.dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
