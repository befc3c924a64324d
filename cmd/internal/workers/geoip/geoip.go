package geoip

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/oschwald/maxminddb-golang/v2"

	"github.com/ringfence/ringfence/transport/web/location"
)

const (
	maxFile = 1 << 30
	// lookEvery is how often a request looks for a newer file.
	lookEvery = time.Minute
)

// File is a database. It follows the updates of its file, and is safe for concurrent use.
type File struct {
	path string

	current  atomic.Pointer[version]
	lookedAt atomic.Pointer[time.Time]
}

// version is what a file has had at one time.
type version struct {
	info   fs.FileInfo
	reader *maxminddb.Reader
}

// Open reads a database into memory. A mapped file would crash the process when it is overwritten.
func Open(path string) (*File, error) {
	f := &File{path: path}
	f.lookedAt.Store(new(time.Now()))
	return f, f.load()
}

func (f *File) load() error {
	info, err := os.Stat(f.path)
	switch old := f.current.Load(); {
	case err != nil:
		return err
	case !info.Mode().IsRegular() || info.Size() > maxFile:
		return fmt.Errorf("%s is not a file of at most %d GiB", f.path, maxFile>>30)
	case old != nil && old.info.ModTime().Equal(info.ModTime()) && old.info.Size() == info.Size() &&
		os.SameFile(old.info, info):
		return nil
	}

	content, err := os.ReadFile(f.path)
	if err != nil {
		return err
	}
	reader, err := maxminddb.OpenBytes(content)
	if err != nil {
		return fmt.Errorf("%s is not a whole database in MaxMind's format; unpack the download, and "+
			"name its .mmdb file (%w)", f.path, err)
	}
	if reader.Metadata.NodeCount == 0 {
		return errors.New(f.path + " has no addresses")
	}
	f.current.Store(&version{info, reader})
	return nil
}

// refresh loads a file that has changed, at most once in lookEvery. No request waits for that.
func (f *File) refresh(log *slog.Logger) {
	last := f.lookedAt.Load()
	if time.Since(*last) < lookEvery || !f.lookedAt.CompareAndSwap(last, new(time.Now())) {
		return
	}
	go func() {
		if err := f.load(); err != nil {
			log.Warn("cannot read the file of --geoip again; its last version stays in use",
				"error", err)
		}
	}()
}

type place struct {
	Code    string `maxminddb:"code"`
	ISOCode string `maxminddb:"iso_code"`
	Names   struct {
		English string `maxminddb:"en"`
	} `maxminddb:"names"`
}

// record has the fields of the databases City, Country and ASN.
type record struct {
	Continent    place   `maxminddb:"continent"`
	Country      place   `maxminddb:"country"`
	Subdivisions []place `maxminddb:"subdivisions"`
	City         place   `maxminddb:"city"`
	Postal       place   `maxminddb:"postal"`
	Location     struct {
		Latitude  *float64 `maxminddb:"latitude"`
		Longitude *float64 `maxminddb:"longitude"`
		MetroCode int      `maxminddb:"metro_code"`
		TimeZone  string   `maxminddb:"time_zone"`
	} `maxminddb:"location"`

	ASN          uint32 `maxminddb:"autonomous_system_number"`
	Organization string `maxminddb:"autonomous_system_organization"`
}

// Locator returns a function that finds an address in all files. The first that has a field counts.
func Locator(files []*File, log *slog.Logger) func(netip.Addr) location.Location {
	var hasWarned atomic.Bool
	return func(a netip.Addr) (l location.Location) {
		for _, f := range files {
			f.refresh(log)
			reader := f.current.Load().reader
			if a = a.Unmap().WithZone(""); !a.IsValid() || a.Is6() && reader.Metadata.IPVersion == 4 {
				continue
			}

			var r record
			if err := reader.Lookup(a).Decode(&r); err == nil {
				r.addTo(&l)
			} else if !hasWarned.Swap(true) {
				log.Warn("cannot read a location; further errors are not logged", "file", f.path,
					"error", err, "advice", "use a file with the fields of GeoLite2 City, Country or ASN")
			}
		}
		return l
	}
}

func (r *record) addTo(l *location.Location) {
	l.Continent = cmp.Or(l.Continent, r.Continent.Code)
	l.Country = cmp.Or(l.Country, r.Country.ISOCode)
	l.City = cmp.Or(l.City, r.City.Names.English)
	l.PostalCode = cmp.Or(l.PostalCode, r.Postal.Code)
	l.Timezone = cmp.Or(l.Timezone, r.Location.TimeZone)
	l.ASN = cmp.Or(l.ASN, r.ASN)
	l.ASOrganization = cmp.Or(l.ASOrganization, r.Organization)

	if len(r.Subdivisions) > 0 && l.Region == "" {
		l.Region, l.RegionCode = r.Subdivisions[0].Names.English, r.Subdivisions[0].ISOCode
	}
	if at := r.Location; at.Latitude != nil && at.Longitude != nil && l.Latitude == "" {
		l.Latitude = strconv.FormatFloat(*at.Latitude, 'f', 5, 64)
		l.Longitude = strconv.FormatFloat(*at.Longitude, 'f', 5, 64)
	}
	if code := r.Location.MetroCode; code != 0 && l.MetroCode == "" {
		l.MetroCode = strconv.Itoa(code)
	}
}
