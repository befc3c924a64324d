package acme

import (
	"context"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// adaptLog returns a logger for certmagic that writes to ours. Its warnings and errors get the
// level trouble. Its steps are debug lines, since the Manager logs each outcome once. Its own debug
// lines, which dump requests, are dropped.
func adaptLog(log *slog.Logger, trouble slog.Level) *zap.Logger {
	return zap.New(logCore{zapcore.InfoLevel, log, trouble})
}

// logCore implements zapcore.Core.
type logCore struct {
	zapcore.LevelEnabler
	log     *slog.Logger
	trouble slog.Level
}

func (c logCore) With(fields []zapcore.Field) zapcore.Core {
	c.log = c.log.With(convertFields(fields)...)
	return c
}

func (c logCore) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if !c.Enabled(e.Level) {
		return checked
	}
	return checked.AddCore(e, c)
}

func (c logCore) Write(e zapcore.Entry, fields []zapcore.Field) error {
	level := slog.LevelDebug
	// The client also returns the errors that it logs.
	if e.Level >= zapcore.WarnLevel && !strings.HasSuffix(e.LoggerName, "acme_client") {
		level = c.trouble
	}
	c.log.Log(context.Background(), level, "certmagic: "+e.Message, convertFields(fields)...)
	return nil
}

func (logCore) Sync() error { return nil }

func convertFields(fields []zapcore.Field) (attrs []any) {
	all := zapcore.NewMapObjectEncoder()
	for _, f := range fields {
		f.AddTo(all)
	}
	for _, key := range slices.Sorted(maps.Keys(all.Fields)) {
		attrs = append(attrs, key, all.Fields[key])
	}
	return attrs
}

// watchResponses adds to a logger that f gets the head of each response of the CA. certmagic's
// errors lack the headers, and its client for HTTP cannot be replaced. Only a debug line has them.
func watchResponses(log *zap.Logger, f func(status int64, h http.Header)) *zap.Logger {
	return zap.New(zapcore.NewTee(log.Core(), responseCore{zapcore.DebugLevel, f}))
}

// responseCore implements zapcore.Core.
type responseCore struct {
	zapcore.LevelEnabler
	note func(int64, http.Header)
}

func (c responseCore) With([]zapcore.Field) zapcore.Core { return c }

func (c responseCore) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	return checked.AddCore(e, c)
}

func (c responseCore) Write(_ zapcore.Entry, fields []zapcore.Field) error {
	var status int64
	var header http.Header
	for _, f := range fields {
		switch f.Key {
		case "status_code":
			status = f.Integer
		case "response_headers":
			header, _ = f.Interface.(http.Header)
		}
	}
	c.note(status, header)
	return nil
}

func (responseCore) Sync() error { return nil }
