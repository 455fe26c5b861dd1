package config

import (
	"strings"
	"testing"
)

func TestParseDNSName(t *testing.T) {
	for text, want := range map[string]DNSName{
		"dns:app.internal:7000":             {"app.internal", 7000, ""},
		" DNS:App.Internal.:7000 ":          {"app.internal.", 7000, ""},
		"dns:///app:1":                      {"app", 1, ""},
		"dns://127.0.0.1:8600/app.consul:1": {"app.consul", 1, "127.0.0.1:8600"},
		"dns://10.0.0.2/app:1":              {"app", 1, "10.0.0.2:53"},
		"dns://[fd00::1]/app:1":             {"app", 1, "[fd00::1]:53"},
	} {
		if got, err := ParseDNSName(text); got != want || err != nil || !IsDNSName(text) {
			t.Errorf("%q: got %v, %v", text, got, err)
		}
	}
	for text, cause := range map[string]string{
		"dns:": "form", "dns:app": "form", "dns::7000": "form", "dns://app:7000": "form", "dns:a,b:7000": "form", "dns:a:1,dns:b:1": "form",
		"dns:app:0": "port", "dns:app:http": "port", "dns:app:70000": "port",
		"dns:10.0.0.1:7000": "an address", "dns:[::1]:7000": "an address", "dns://ns.example/app:1": "no IP address",
	} {
		if _, err := ParseDNSName(text); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%q: got %v, want %q", text, err, cause)
		}
	}
}
