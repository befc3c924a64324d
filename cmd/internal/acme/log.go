package acme

import (
	"context"
	"log/slog"
	"maps"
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
