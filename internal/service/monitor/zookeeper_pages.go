package monitor

import (
	"cmp"
	"encoding/hex"
	"math"
	"net/http"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"

	"google.golang.org/grpc/codes"

	"veche/internal/service/api"
	"veche/internal/state/store"
	"veche/internal/state/zkwire"
	"veche/internal/state/znode"
)

// The dashboard shows ZooKeeper's tree and sessions a page at a time. It shows no node that a client without an identity could not read.

// serveNodes serves GET /zookeeper/nodes?path=PATH&from=NAME.
func (s *Monitor) serveNodes(w http.ResponseWriter, r *http.Request) {
	var p api.NodePage
	if s.readPage(w, func(st *store.Store) (found bool) {
		p, found = nodePage(st.Tree(), cmp.Or(r.FormValue("path"), "/"), r.FormValue("from"))
		return found
	}) {
		api.WriteJSON(w, http.StatusOK, p)
	}
}

// serveSessions serves GET /zookeeper/sessions?from=ID.
func (s *Monitor) serveSessions(w http.ResponseWriter, r *http.Request) {
	from, err := api.ParseSession(cmp.Or(r.FormValue("from"), api.SessionName(math.MinInt64)))
	if err != nil {
		api.WriteJSON(w, http.StatusBadRequest, api.NewErrorBody(uint32(codes.InvalidArgument), "from must be the id of a session, in hexadecimal"))
		return
	}
	var p api.SessionPage
	if s.readPage(w, func(st *store.Store) bool { p = sessionPage(st, from); return true }) {
		s.addClients(r.Context(), &p)
		api.WriteJSON(w, http.StatusOK, p)
	}
}

// showsTree reports whether this member shows its tree and its clients. Otherwise it sends the refusal.
func (s *Monitor) showsTree(w http.ResponseWriter) bool {
	if s.cfg.Service.State().Replaying { // the rest of the log may enable authentication, or change an ACL
		api.WriteJSON(w, http.StatusServiceUnavailable, api.NewErrorBody(uint32(codes.Unavailable), "this member is replaying its log"))
		return false
	}
	if port := s.cfg.ZooKeeper; port != nil && port.Required && s.trustsAll() { // a client without an identity reads nothing then
		api.WriteJSON(w, http.StatusForbidden, api.NewErrorBody(uint32(codes.PermissionDenied),
			"with --zookeeper-require-auth, only an operator sees the tree; enable users, or use --tls"))
		return false
	}
	return true
}

// readPage calls read with a store that has a tree. If it returns false, it has sent an error.
func (s *Monitor) readPage(w http.ResponseWriter, read func(*store.Store) (found bool)) (found bool) {
	if !s.showsTree(w) {
		return false
	}
	s.cfg.Service.ViewClone(func(st *store.Store) { found = st.Tree() != nil && read(st) })
	if !found {
		api.WriteJSON(w, http.StatusNotFound, api.NewErrorBody(uint32(codes.NotFound), "there is no such node, or no tree"))
	}
	return found
}

func isPublic(n *znode.Node) bool { return n.ACL.Allows(nil, zkwire.PermRead) }

// nodePage describes a node, and its children from a name on.
func nodePage(t *znode.Tree, at, from string) (p api.NodePage, found bool) {
	n := t.Get(at)
	if n == nil || !isPublic(n) {
		return api.NodePage{Protected: true}, n != nil
	}
	stat := n.Stat()
	p = api.NodePage{NodeSummary: summaryOf(n), Version: stat.Version, Created: stat.Ctime, Modified: stat.Mtime}
	p.ACL, p.ACLCut = aclTexts(n.ACL.List())
	if p.Data, p.DataCut = cutText(n.Data(), TreeDataShown); !isText(p.Data) {
		p.Data, p.Hex = hex.EncodeToString([]byte(p.Data)), true
	}
	for name, child := range t.ChildrenFrom(at, from) {
		row := api.ChildRow{Protected: !isPublic(child)}
		if row.Name, row.Cut = cutText(name, TreeNameShown); len(p.Rows) == TreeRows {
			if p.Next = row.Name; p.Next <= from { // all these names differ only beyond the cut
				p.Next += string(unicode.MaxRune)
			}
			break
		}
		if !row.Protected {
			row.NodeSummary = summaryOf(child)
		}
		p.Rows = append(p.Rows, row)
	}
	return p, true
}

func summaryOf(n *znode.Node) api.NodeSummary {
	stat := n.Stat()
	s := api.NodeSummary{Bytes: stat.Length, Children: stat.Children, TTLMS: n.TTL(), Container: n.IsContainer()}
	if stat.Owner != 0 {
		s.Session = api.SessionName(stat.Owner)
	}
	return s
}

// aclTexts writes the first entries of an ACL as ZooKeeper's shell reads them.
func aclTexts(list []zkwire.ACL) (texts []string, cut bool) {
	for _, e := range list[:min(len(list), TreeRows)] {
		if e.Scheme == znode.SchemeDigest {
			user, _, _ := strings.Cut(e.ID, ":")
			e.ID = user + ":x"
		}
		text := e.Scheme + ":" + api.CleanText(e.ID, TreeNameShown) + ":"
		for bit, letter := range "rwcda" {
			if e.Perms&(1<<bit) != 0 {
				text += string(letter)
			}
		}
		texts = append(texts, text)
	}
	return texts, len(list) > TreeRows
}

// cutText returns at most some bytes of s, and splits no character.
func cutText(s string, most int) (head string, cut bool) {
	if len(s) <= most {
		return s, false
	}
	end := most
	for end > most-utf8.UTFMax+1 && !utf8.RuneStart(s[end]) {
		end--
	}
	return s[:end], true
}

func isText(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\t\n\r", r) })
}

// sessionPage lists the sessions from an id on.
func sessionPage(s *store.Store, from int64) (p api.SessionPage) {
	t := s.Tree()
	for id := range t.SessionsFrom(from) {
		if len(p.Rows) == TreeRows {
			p.Next = api.SessionName(id)
			break
		}
		lease, _ := s.LeaseStatus(store.Lease(id))
		session, _ := t.Session(id)
		shown := treeOwnedShown
		if id == from {
			shown = treeOwnedOfOne
		}
		row, tried := api.SessionRow{ID: api.SessionName(id), TimeoutS: lease.TTL, Attachment: session.Attachment}, 0
		for at := range t.Owned(id, "") {
			if tried++; tried > TreeRows {
				break
			}
			if len(at) > TreeNameShown || !isFoundFromRoot(t, at) {
				continue
			}
			if row.More = len(row.Nodes) == shown; row.More {
				break
			}
			row.Nodes = append(row.Nodes, at)
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}

// isFoundFromRoot reports whether a node and all above it are public. Otherwise its path would tell the children of a protected node.
func isFoundFromRoot(t *znode.Tree, at string) bool {
	for ; isPublic(t.Get(at)); at = path.Dir(at) {
		if at == "/" {
			return true
		}
	}
	return false
}
