package js

import (
	"cmp"
	"context"
	"io"
	"sync"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// pipe carries the stream of a response from JavaScript to Go. The pump in runtime/serve.js fills
// it, and pauses when it is full. The one reader takes what has gathered, and then resumes the
// pump. So a slow reader slows the stream, and small chunks share a call.
//
// If the response passes an inlet on, the reader takes from that, and there is no pump.
type pipe struct {
	in      *instance
	number  int
	news    chan struct{} // has capacity 1
	forget  func() bool   // stops waiting for the end of in
	pulls   *pulls        // nil in the Worker
	from    *inlet        // nil if there is a pump
	account budget.Account

	mu     sync.Mutex // only the budget and the body of from are locked under it
	buffer []byte
	held   int // bytes that are charged for buffer
	lent   int // and for the piece that the reader has
	chunks int
	paused bool
	end    error // io.EOF, a *thrown, or why the stream was given up
}

// A pipe is full at either limit. The reader takes at most pieceBytes at once.
const (
	pipeBytes  = 64 << 10
	pipeChunks = 256
	pieceBytes = 1 << 20
)

var errOtherContext = engine.Throw("Error", "Cannot perform I/O on behalf of a different request. "+
	"A body can be used only by the request or the object that has made it.")

var pipeFuncs = map[string]stepFunc{
	// writePipe adds a chunk, and reports whether there is room for more.
	"writePipe": func(s *step, a engine.Args) (any, error) {
		p := s.in.iso.pipe(a.Int(0))
		if p == nil {
			return false, nil
		}
		if p.in != s.in { // the chunk would pass the wrong output gate
			return nil, errOtherContext
		}
		return p.write(bodyOf(a.Any(1))), nil
	},
	"endPipe": func(s *step, a engine.Args) (any, error) {
		switch p := s.in.iso.pipe(a.Int(0)); {
		case p == nil:
		case len(a) == 1:
			p.finish(io.EOF)
		default:
			p.finish(s.in.iso.version.thrown(a, 1))
		}
		return nil, nil
	},
}

// newPipe returns the pipe for a stream that JavaScript has numbered. Its pump is paused.
func (in *instance) newPipe(number int, pulls *pulls, from *inlet) *pipe {
	p := &pipe{in: in, number: number, news: make(chan struct{}, 1), pulls: pulls, paused: true,
		from: from, account: in.iso.rt.budget.Account(budget.Bodies)}
	if from != nil {
		p.news = from.News()
	}
	in.iso.pipes.Store(number, p)
	p.forget = context.AfterFunc(in.life, func() {
		in.iso.pipes.Delete(number)
		p.finish(context.Cause(in.life))
		from.close()
		if pulls != nil { // the Worker's reader may go on, and closes the pipe
			p.account.Close()
		}
	})
	return p
}

// pipe returns nil if the pipe was closed.
func (iso *isolate) pipe(number int) *pipe {
	v, _ := iso.pipes.Load(number)
	p, _ := v.(*pipe)
	return p
}

func (p *pipe) signal() {
	select {
	case p.news <- struct{}{}:
	default:
	}
}

func (p *pipe) write(chunk []byte) (room bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(chunk) <= pipeBytes { // a refusal would break a stream that behaves well
		p.account.Add(len(chunk))
	} else if p.account.Take(len(chunk)) != nil {
		p.end = errResponseDropped
		p.signal()
		return false
	}
	p.held += len(chunk)
	if p.buffer == nil {
		p.buffer = chunk
	} else {
		p.buffer = append(p.buffer, chunk...)
	}
	p.chunks++
	p.paused = len(p.buffer) >= pipeBytes || p.chunks >= pipeChunks
	p.signal()
	return !p.paused
}

// fill gives an empty pipe a complete body. An object waits until the budget has room, which holds
// back its method's further calls. It must fail now or never, because a response that has begun
// could only be cut off.
func (p *pipe) fill(ctx context.Context, body []byte) error {
	if p.pulls == nil || len(body) <= pipeBytes {
		p.write(body)
		p.finish(io.EOF)
		return nil
	}
	if !p.account.TryTakeSparing(len(body)) {
		// It waits outside, because the object's own pulls may have to free the room.
		err := p.in.object.state.Await(ctx, func(ctx context.Context) error {
			if p.account.WaitSparing(ctx, len(body)) != nil {
				return errResponseDropped
			}
			return nil
		})
		if err != nil {
			return err
		}
		if p.in.life.Err() != nil {
			return errStreamLost
		}
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.buffer, p.held, p.end = body, len(body), cmp.Or(p.end, io.EOF)
	return nil
}

// finish ends the stream, and reports whether it had not ended before.
func (p *pipe) finish(why error) (first bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if first = p.end == nil; first {
		p.end = why
		p.signal()
	}
	return first
}

// take returns the bytes that have gathered, which are valid until the next call. The error comes
// with the last piece, or after it.
func (p *pipe) take() (piece []byte, end error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.from != nil && p.end == nil {
		if piece, end = p.from.Take(); end == errBodyGone && p.in.life.Err() != nil {
			end = context.Cause(p.in.life)
		}
		return piece, passedOn(end)
	}
	p.account.Release(p.lent)
	p.lent = 0
	if len(p.buffer) > pieceBytes {
		piece, p.buffer = p.buffer[:pieceBytes:pieceBytes], p.buffer[pieceBytes:]
		return piece, nil
	}
	piece, p.buffer, p.chunks = p.buffer, nil, 0
	p.held, p.lent = 0, p.held
	if len(piece) > 0 && p.end != io.EOF {
		return piece, nil
	}
	return piece, p.end
}

// resumes reports whether the reader must resume the pump now.
func (p *pipe) resumes() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	resumes := p.paused && len(p.buffer) == 0 && p.end == nil && p.from == nil
	if resumes {
		p.paused, p.chunks = false, 0
	}
	return resumes
}

// starves reports whether the pump waits for the stream, and not for the reader.
func (p *pipe) starves() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.paused && p.end == nil
}

// close lets go of the pipe. It reports whether the stream is still open, and must be cancelled.
func (p *pipe) close() (open bool) {
	p.forget()
	p.in.iso.pipes.Delete(p.number)
	open = p.finish(io.ErrClosedPipe) && p.from == nil
	p.from.close()
	p.account.Close()
	if p.pulls != nil {
		p.pulls.upload.Swap(nil).close()
		p.forgetServed()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return open || p.end == errResponseDropped
}

// pump returns the callback that resumes the pump, or else cancels its stream. Nobody waits for it.
func (p *pipe) pump(resume bool) callback {
	return callback{export: "event", args: []any{p.in.number, 0, "pump", p.number, resume}}
}
