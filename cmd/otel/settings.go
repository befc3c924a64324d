package otel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/ringfence/ringfence/actor/tracing/export"
)

// defaultQueue is above the SDK's default, which a busy node fills in a few milliseconds.
const defaultQueue = 16384

// maxNumber bounds the OTEL_BSP_ variables. The SDK allocates its whole queue at once.
const maxNumber = 10_000_000

// settings are the variables that this package reads itself. The SDK reads all others.
type settings struct {
	protocol       string
	queueSize      int
	batchSize      int
	delay, timeout int // milliseconds
	sampler        sampler
}

// readSettings refuses invalid values. The SDK would use its defaults instead, and so record every
// trace, or send spans to localhost.
func readSettings() (s settings, err error) {
	if v := export.ReadSetting("TRACES_EXPORTER"); v != "" && !strings.EqualFold(v, "otlp") {
		return s, fmt.Errorf("OTEL_TRACES_EXPORTER is %q; use otlp or none", v)
	}
	s.protocol = cmp.Or(export.ReadOTLPSetting("PROTOCOL"), "http/protobuf")
	if !slices.Contains([]string{"http/protobuf", "http/json", "grpc"}, s.protocol) {
		return s, fmt.Errorf("the OTLP protocol is %q; use http/protobuf, http/json or grpc",
			s.protocol)
	}
	if err := s.readBatching(); err != nil {
		return s, err
	}
	s.sampler, err = parseSampler(export.ReadSetting("TRACES_SAMPLER"),
		export.ReadSetting("TRACES_SAMPLER_ARG"))
	return s, errors.Join(err, checkEndpoint(export.ReadOTLPSetting("ENDPOINT")),
		checkHeaders(export.ReadOTLPSetting("HEADERS")))
}

// readBatching reads the OTEL_BSP_ variables. The SDK panics on a negative size, spins on a delay
// of 0, and ignores a batch size above that of its default queue.
func (s *settings) readBatching() (err error) {
	read := func(name string, least, fallback int) int {
		text := cmp.Or(export.ReadSetting("BSP_"+name), strconv.Itoa(fallback))
		n, invalid := strconv.Atoi(text)
		if invalid != nil || n < least || n > maxNumber {
			err = fmt.Errorf("OTEL_BSP_%s is %q; use a number from %d to %d", name, text, least,
				maxNumber)
		}
		return n
	}
	s.queueSize = read("MAX_QUEUE_SIZE", 1, defaultQueue)
	s.batchSize = min(read("MAX_EXPORT_BATCH_SIZE", 1, sdk.DefaultMaxExportBatchSize), s.queueSize)
	s.delay = read("SCHEDULE_DELAY", 1, sdk.DefaultScheduleDelay)
	s.timeout = read("EXPORT_TIMEOUT", 0, sdk.DefaultExportTimeout)
	return err
}

// warnAboutIgnored logs variables that have no effect. They are valid in OpenTelemetry, and
// platforms set them for all programs, so they do not stop the export.
func warnAboutIgnored(log *slog.Logger) {
	read := func(name string) string { return strings.ToLower(export.ReadSetting(name)) }
	if read("TRACES_SAMPLER_ARG") != "" && !strings.HasSuffix(read("TRACES_SAMPLER"), "ratio") {
		log.Warn("OTEL_TRACES_SAMPLER_ARG is ignored", "component", "tracing",
			"advice", "set OTEL_TRACES_SAMPLER=parentbased_traceidratio")
	}
	if v := read("PROPAGATORS"); v != "" && v != "tracecontext" {
		log.Warn("OTEL_PROPAGATORS is ignored", "component", "tracing",
			"effect", "W3C trace context is propagated, and nothing else")
	}
}

// checkEndpoint does not quote the endpoint, which may have a password.
func checkEndpoint(endpoint string) error {
	u, err := url.Parse(endpoint)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return errors.New("the OTLP endpoint is invalid; use http://HOST:PORT or https://HOST:PORT")
	case u.User != nil:
		return errors.New("the OTLP endpoint has credentials; use OTEL_EXPORTER_OTLP_HEADERS")
	}
	return nil
}

// checkHeaders keeps a mistyped API key from the SDK, which would log it.
func checkHeaders(list string) error {
	token := regexp.MustCompile(`^\s*[\w!#$%&'*+.^\x60|~-]+\s*$`)
	for header := range strings.SplitSeq(list, ",") {
		name, value, found := strings.Cut(header, "=")
		_, err := url.PathUnescape(value)
		if header != "" && (!found || err != nil || !token.MatchString(name)) {
			return errors.New("the OTLP headers are invalid; use NAME=VALUE,… and URL encoding")
		}
	}
	return nil
}

func parseSampler(name, arg string) (s sampler, _ error) {
	kind := strings.ToLower(cmp.Or(name, "parentbased_always_on"))
	switch kind, s.followsParent = strings.CutPrefix(kind, "parentbased_"); kind {
	case "always_on":
		s.root = sdk.AlwaysSample()
	case "always_off":
		s.root = sdk.NeverSample()
	case "traceidratio":
		ratio, err := strconv.ParseFloat(cmp.Or(arg, "1"), 64)
		if err != nil || !(ratio >= 0 && ratio <= 1) {
			return s, fmt.Errorf("OTEL_TRACES_SAMPLER_ARG is %q; use a number from 0 to 1", arg)
		}
		s.root = sdk.TraceIDRatioBased(ratio)
	default:
		return s, fmt.Errorf("OTEL_TRACES_SAMPLER is %q; use always_on, always_off or "+
			"traceidratio, optionally after parentbased_", name)
	}
	return s, nil
}

func (s settings) newExporter() (sdk.SpanExporter, error) {
	if s.protocol == "grpc" {
		return otlptracegrpc.New(context.Background())
	}
	return otlptracehttp.New(context.Background())
}
