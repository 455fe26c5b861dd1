package manual

import (
	"go/ast"
	"go/types"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"veche/internal/sys/secure"
)

// A metric is a family of series.
type metric struct {
	kind, help string
	labels     []string
}

var metricName = regexp.MustCompile(`\b(veche|etcd|grpc)_[a-z_]+[a-z]\b`)

// Goal: the reference has every metric. Method: read the declarations in the source, since some
// metrics exist only at times, and compare them with what a running server shows.
func TestReference_Metrics(t *testing.T) {
	service, library := declaredMetrics(t, inService), declaredMetrics(t, inLibrary)
	var text string
	visitSite(t, func(s *site) { _, text = s.request(secure.Reader, "GET", "client", "/metrics", true) })
	shown := scrapedMetrics(text)
	if len(shown) < 60 || len(library) < 20 {
		t.Fatalf("found only %d metrics of a server and %d of the library", len(shown), len(library))
	}
	for name, m := range shown {
		if d := service[name]; d.kind != m.kind || d.help != m.help || !slices.Equal(d.labels, m.labels) {
			t.Errorf("%s is %q on a server, but was read from the source as %q", name, m, d)
		}
	}

	steward := declaredMetrics(t, func(file string) bool { return strings.HasPrefix(file, "internal/elect/") })
	maps.DeleteFunc(service, func(name string, _ metric) bool { return steward[name].help != "" })
	shared := take(library, func(name string, m metric) bool { return reflect.DeepEqual(service[name], m) })
	alerted := metricName.FindAllString(Read(t, "deploy/prometheus/alerts.yaml"), -1)
	listed := take(service, func(name string, _ metric) bool {
		if forDebugging.MatchString(name) {
			return !slices.Contains(alerted, name)
		}
		return onlyListed.MatchString(name) && !sizeOfStore.MatchString(name)
	})
	CheckTables(t, "metrics.md", "Metrics",
		metricsTable(steward), metricsTable(service), namesTable(listed), metricsTable(library), namesTable(shared))
}

// Goal: the shipped alerts can fire, and lead to help. Method: each metric and label in a rule must be that of
// a server or a steward, and each section that it names must exist.
func TestAlerts_UseRealMetrics(t *testing.T) {
	service := declaredMetrics(t, inService)
	rules := strings.Split(Read(t, "deploy/prometheus/alerts.yaml"), "- alert: ")[1:]
	if len(rules) < 15 {
		t.Fatalf("found only %d rules", len(rules))
	}
	usedLabel, section := regexp.MustCompile(`\$labels\.(\w+)|(\w+)!?="`), regexp.MustCompile(`(docs/\S+)#([a-z-]+)`)
	for _, rule := range rules {
		alert, _, _ := strings.Cut(rule, "\n")
		names, labels := metricName.FindAllString(rule, -1), []string{"instance", "job"}
		if len(names) == 0 {
			t.Errorf("%s uses no metric", alert)
		}
		for _, name := range names {
			m, exists := service[strings.TrimSuffix(name, "_bucket")]
			if labels = append(labels, m.labels...); !exists {
				t.Errorf("%s uses %s, which does not exist", alert, name)
			}
		}
		for _, l := range usedLabel.FindAllStringSubmatch(rule, -1) {
			if !slices.Contains(labels, l[1]+l[2]) {
				t.Errorf("%s uses the label %s, which its metrics lack", alert, l[1]+l[2])
			}
		}
		for _, s := range section.FindAllStringSubmatch(rule, -1) {
			if !strings.Contains(strings.ToLower(Read(t, s[1])), "# "+strings.ReplaceAll(s[2], "-", " ")+"\n") {
				t.Errorf("%s names %s, which does not exist", alert, s[0])
			}
		}
	}
}

var (
	// onlyListed matches the metrics that etcd's users know, and those of a server's inner workings.
	onlyListed = regexp.MustCompile(`^(etcd|grpc|veche_(client|host|server|wal))_`)
	// forDebugging matches the metrics that the page explains only if an alert uses them.
	forDebugging = regexp.MustCompile(`^veche_(event|peer|raft|scrub)_`)
	// sizeOfStore matches those of etcd's metrics that Veche counts differently.
	sizeOfStore = regexp.MustCompile(`_db_total_size_|_quota_`)
)

// take removes the chosen metrics from all, and returns them.
func take(all map[string]metric, chosen func(string, metric) bool) map[string]metric {
	taken := map[string]metric{}
	for name, m := range all {
		if chosen(name, m) {
			taken[name] = m
			delete(all, name)
		}
	}
	return taken
}

// series returns the name with the metric's labels, as a query has them.
func (m metric) series(name string) string {
	if len(m.labels) == 0 {
		return name
	}
	return name + "{" + strings.Join(m.labels, ",") + "}"
}

func metricsTable(all map[string]metric) *Reference {
	r := new(Reference)
	r.Table("Metric", "Type", "Meaning")
	for _, name := range slices.Sorted(maps.Keys(all)) {
		r.Row(Code(all[name].series(name)), all[name].kind, Plain(all[name].help))
	}
	return r
}

// namesTable lists metrics whose meanings stand elsewhere.
func namesTable(all map[string]metric) *Reference {
	byKind := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		m := all[name]
		byKind[m.kind] = append(byKind[m.kind], m.series(name))
	}
	r := new(Reference)
	r.Table("Type", "Metrics")
	for _, kind := range slices.Sorted(maps.Keys(byKind)) {
		r.Row(kind, Code(byKind[kind]...))
	}
	return r
}

// declaredMetrics finds the names of metrics that are followed by their help.
func declaredMetrics(t *testing.T, chosen func(string) bool) map[string]metric {
	all := map[string]metric{}
	eachString(t, chosen, func(name string, literal ast.Expr, around []ast.Node) {
		if name == "" || metricName.FindString(name) != name {
			return
		}
		var m metric
		switch parent := around[len(around)-1].(type) {
		case *ast.KeyValueExpr:
			if call, ok := around[len(around)-3].(*ast.CallExpr); ok {
				m = fromOptions(call, around[len(around)-2].(*ast.CompositeLit))
			}
		case *ast.CallExpr:
			k := slices.Index(parent.Args, literal)
			m = fromArguments(parent.Args[k+1:])
			call := types.ExprString(&ast.CallExpr{Fun: parent.Fun, Args: parent.Args[:k]})
			m.kind = kindIn(variableOf(around) + call)
		case *ast.CompositeLit: // a row of a table
			m = fromArguments(parent.Elts[slices.Index(parent.Elts, literal)+1:])
			m.kind = map[bool]string{true: "counter", false: "gauge"}[strings.HasSuffix(name, "_total")]
		}
		if strings.HasSuffix(m.help, ".") {
			slices.Sort(m.labels)
			all[name] = m
		}
	})
	return all
}

// fromOptions reads a call like NewCounterVec(CounterOpts{Name: name, Help: help}, labels).
func fromOptions(call *ast.CallExpr, options *ast.CompositeLit) metric {
	m := metric{kind: kindIn(types.ExprString(call.Fun))}
	for _, field := range options.Elts {
		if f, ok := field.(*ast.KeyValueExpr); ok && types.ExprString(f.Key) == "Help" {
			m.help = constant(f.Value)
		}
	}
	if labels, ok := call.Args[len(call.Args)-1].(*ast.CompositeLit); ok && labels != options {
		for _, label := range labels.Elts {
			m.labels = append(m.labels, constant(label))
		}
	}
	return m
}

// fromArguments reads what follows a name: help, value, and labels with their values.
func fromArguments(args []ast.Expr) (m metric) {
	for k := 0; k < len(args); k += 2 {
		if text := constant(args[k]); k == 0 {
			m.help = text
		} else if text != "" {
			m.labels = append(m.labels, text)
		}
	}
	return m
}

// variableOf returns the name of the variable whose declaration is among some nodes, or "".
func variableOf(nodes []ast.Node) string {
	for _, node := range nodes {
		if spec, ok := node.(*ast.ValueSpec); ok {
			return spec.Names[0].Name
		}
	}
	return ""
}

// kindIn returns the type that the beginning of a call names, or the variable that gets its result.
func kindIn(call string) string {
	for _, kind := range []string{"counter", "gauge"} {
		if strings.Contains(strings.ToLower(call), kind) {
			return kind
		}
	}
	return "histogram"
}

var (
	family = regexp.MustCompile(`# HELP ((?:veche|etcd|grpc)_\w+) (.*)\n# TYPE \w+ (\w+)\n(.*)`)
	label  = regexp.MustCompile(`(\w+)="`)
)

// scrapedMetrics reads Prometheus's text format.
func scrapedMetrics(text string) map[string]metric {
	all := map[string]metric{}
	for _, f := range family.FindAllStringSubmatch(text, -1) {
		m := metric{help: f[2], kind: f[3]}
		for _, l := range label.FindAllStringSubmatch(f[4], -1) {
			if l[1] != "le" { // of a histogram's bucket
				m.labels = append(m.labels, l[1])
			}
		}
		all[f[1]] = m
	}
	return all
}
