package geoip

import (
	"bytes"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/maxmind/mmdbwriter"
	mm "github.com/maxmind/mmdbwriter/mmdbtype"

	"github.com/ringfence/ringfence/transport/web/location"
)

var visitor = netip.MustParseAddr("::ffff:192.0.2.1")

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write saves a database that has a record for the visitor.
func write(t *testing.T, path string, record mm.Map) {
	tree, err := mmdbwriter.New(mmdbwriter.Options{IncludeReservedNetworks: true})
	check(t, err)
	_, network, _ := net.ParseCIDR("192.0.2.0/24")
	check(t, tree.Insert(network, record))
	var content bytes.Buffer
	_, err = tree.WriteTo(&content)
	check(t, err)
	check(t, os.WriteFile(path, content.Bytes(), 0o600))
}

func open(t *testing.T, name string, record mm.Map) *File {
	path := filepath.Join(t.TempDir(), name)
	write(t, path, record)
	f, err := Open(path)
	check(t, err)
	return f
}

func named(name string) mm.Map { return mm.Map{"names": mm.Map{"en": mm.String(name)}} }

func TestFilesAddUpToOneLocation(t *testing.T) {
	region := named("Bavaria")
	region["iso_code"] = mm.String("BY")
	locate := Locator([]*File{
		open(t, "city.mmdb", mm.Map{"continent": mm.Map{"code": mm.String("EU")},
			"country": mm.Map{"iso_code": mm.String("DE")}, "subdivisions": mm.Slice{region},
			"city": named("München"), "postal": mm.Map{"code": mm.String("80331")},
			"location": mm.Map{"latitude": mm.Float64(48.1374), "longitude": mm.Float64(0),
				"time_zone": mm.String("Europe/Berlin")}}),
		open(t, "asn.mmdb", mm.Map{"autonomous_system_number": mm.Uint32(64500),
			"autonomous_system_organization": mm.String("Example")}),
	}, nil)

	want := location.Location{Continent: "EU", Country: "DE", Region: "Bavaria", RegionCode: "BY",
		City: "München", PostalCode: "80331", Latitude: "48.13740", Longitude: "0.00000",
		Timezone: "Europe/Berlin", ASN: 64500, ASOrganization: "Example"}
	if got := locate(visitor); got != want {
		t.Errorf("got %+v", got)
	}
	for _, unknown := range []netip.Addr{{}, netip.MustParseAddr("fe80::1%eth0")} {
		if got := locate(unknown); got != (location.Location{}) {
			t.Errorf("%v: got %+v", unknown, got)
		}
	}
}

func TestAnUpdateCountsOnceItIsWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := open(t, "city.mmdb", mm.Map{"city": named("Old")})
		var log strings.Builder
		locate := Locator([]*File{f}, slog.New(slog.NewTextHandler(&log, nil)))
		expect := func(want string) {
			time.Sleep(lookEvery)
			locate(visitor)
			synctest.Wait()
			if got := locate(visitor).City; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}

		check(t, os.Truncate(f.path, 100))
		expect("Old")
		if _, err := Open(f.path); err == nil || !strings.Contains(log.String(), "unpack") {
			t.Errorf("half a file: %v, and the log has %q", err, &log)
		}
		write(t, f.path, mm.Map{"city": named("Newer")})
		expect("Newer")
	})
}
