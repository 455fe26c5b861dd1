package zookeeper

import (
	"io"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"veche/internal/dev/testbed"
	"veche/internal/sys/network"
)

// pageAt returns the page at an address and a path.
func pageAt(bed *testbed.Cluster, url string) string {
	q := must(http.NewRequestWithContext(bed.Context(), http.MethodGet, "http://"+url, nil))
	res := must((&http.Transport{DialContext: network.Dial, DisableKeepAlives: true}).RoundTrip(q))
	defer res.Body.Close()
	return string(must(io.ReadAll(res.Body)))
}

// metricAt returns a series of a member without TLS, or -1 if there is none.
func metricAt(bed *testbed.Cluster, m *testbed.Member, series string) float64 {
	if found := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(series) + ` (.*)$`).FindStringSubmatch(pageAt(bed, m.HTTPAddr()+"/metrics")); found != nil {
		return must(strconv.ParseFloat(found[1], 64))
	}
	return -1
}

// fourLetters returns the answer to a command, or the error.
func fourLetters(bed *testbed.Cluster, kind, address, word string) string {
	conn, err := network.Dial(bed.Context(), kind, address)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(hang)) // the answer tells of these errors
	_, _ = conn.Write([]byte(word))
	answer, _ := io.ReadAll(conn)
	return string(answer)
}

// awaitNoCharges waits until ZooKeeper's clients hold nothing of a member's memory, apart from their connections.
func awaitNoCharges(bed *testbed.Cluster, m *testbed.Member) {
	bed.Helper()
	for _, limit := range []string{"watchers", "request_memory", "response_memory"} {
		bed.Until("the memory of "+limit+" is returned", func() bool { return metricAt(bed, m, `veche_limit_used{limit="`+limit+`"}`) == 0 })
	}
}
