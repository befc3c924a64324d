package body

// Reader turns a function that returns pieces into an io.Reader.
type Reader struct {
	Next  func() ([]byte, error)
	Piece []byte // is read first
	end   error
}

func (r *Reader) Read(p []byte) (int, error) {
	for len(r.Piece) == 0 && r.end == nil {
		r.Piece, r.end = r.Next()
	}
	n := copy(p, r.Piece)
	if r.Piece = r.Piece[n:]; len(r.Piece) > 0 {
		return n, nil
	}
	return n, r.end
}
