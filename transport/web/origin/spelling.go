package origin

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

var (
	hostName = regexp.MustCompile(`^[a-z0-9._-]+$`)
	// Browsers read a name that ends in a number as an IPv4 address, and rewrite it.
	endsInNumber = regexp.MustCompile(`(^|\.)(\d+|0x[0-9a-f]*)\.?$`)
	defaultPorts = map[string]uint64{"http": 80, "https": 443}
)

// normalize returns an origin as browsers write it in the header Origin. Origins are compared as
// text, so any other spelling would be accepted and then let no page in.
func normalize(given string) (string, error) {
	u, err := url.Parse(given)
	switch {
	case strings.Contains(given, "*"):
		return "", errors.New("patterns never match, so each site must be named")
	case err != nil || u.Hostname() == "":
		return "", errors.New("it lacks a valid scheme or host")
	case !strings.EqualFold(given, u.Scheme+"://"+u.Host):
		return "", errors.New("it has more than a scheme, a host and a port")
	case u.Scheme == "ws" || u.Scheme == "wss":
		return "", errors.New("it names a WebSocket, and not the page that opens it")
	}
	usual, isWeb := defaultPorts[u.Scheme]
	if !isWeb { // an app or a browser's extension, whose spelling is its own
		return u.Scheme + "://" + u.Host, nil
	}
	host, err := normalizeHost(strings.ToLower(u.Hostname()))
	if err != nil {
		return "", err
	}
	if u.Port() != "" {
		port, err := strconv.ParseUint(u.Port(), 10, 16)
		if err != nil {
			return "", errors.New("its port is above 65535")
		}
		if port != usual {
			host = fmt.Sprintf("%s:%d", host, port)
		}
	}
	return u.Scheme + "://" + host, nil
}

func normalizeHost(host string) (string, error) {
	ip, err := netip.ParseAddr(host)
	switch {
	case ip.Is4():
		return host, nil
	case ip.Is4In6():
		b := ip.As4()
		return fmt.Sprintf("[::ffff:%x:%x]", int(b[0])<<8|int(b[1]), int(b[2])<<8|int(b[3])), nil
	case err == nil:
		return "[" + ip.String() + "]", nil
	case !hostName.MatchString(host):
		return "", errors.New("browsers send host names in ASCII, with xn-- for other letters")
	case endsInNumber.MatchString(host):
		return "", errors.New("browsers send an IPv4 address as four decimal numbers")
	}
	return host, nil
}
