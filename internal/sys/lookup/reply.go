package lookup

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/net/dns/dnsmessage"
)

// A half is what DNS says about one address family of a name.
type half struct {
	addrs   []netip.Addr
	unknown bool     // the name does not exist
	aliases []string // the names that it stands for
	dangles bool     // the server has not followed an alias
	err     error
}

var (
	errStray     = errors.New("the reply is for another query")
	errCut       = errors.New("the reply is truncated or malformed")
	errLame      = errors.New("the server neither knows the name nor asks other servers")
	errHalfKnown = errors.New("the server answers NXDOMAIN for only one of IPv4 and IPv6")
	errAliases   = errors.New("the name has different aliases for IPv4 and IPv6")
)

// whole returns the addresses of both halves, unless one has failed or they contradict each other.
func whole(four, six half) ([]netip.Addr, error) {
	common := min(len(four.aliases), len(six.aliases)) // a reply without addresses may leave some out
	switch {
	case four.err != nil || six.err != nil:
		return nil, cmp.Or(four.err, six.err)
	case four.unknown != six.unknown:
		return nil, errHalfKnown
	case !slices.Equal(four.aliases[:common], six.aliases[:common]):
		return nil, errAliases
	case four.dangles && six.dangles:
		return nil, errLame
	}
	return slices.Concat(four.addrs, six.addrs), nil
}

// records are what matters of a reply's sections.
type records struct {
	half
	code           dnsmessage.RCode
	denies, refers bool // there is a SOA or NS record; see RFC 2308, section 2.2
}

// judge returns what a packet says in reply to a query.
func judge(query *dnsmessage.Message, packet []byte) half {
	var p dnsmessage.Parser
	head, err := p.Start(packet)
	if err != nil || !head.Response || head.ID != query.ID {
		return half{err: errStray}
	}
	q, r := query.Questions[0], records{code: head.RCode}
	echo, err := p.AllQuestions()
	if head.Truncated || err != nil || !r.read(&p, q.Type) {
		return half{err: errCut}
	}
	r.unknown = r.code == dnsmessage.RCodeNameError
	open := len(r.addrs) == 0 && !r.unknown && !r.denies
	switch {
	case r.code != dnsmessage.RCodeSuccess && !r.unknown:
		return half{err: fmt.Errorf("the server answers with the error %s", strings.TrimPrefix(r.code.String(), "RCode"))}
	case len(echo) != 1 || echo[0].Type != q.Type || !strings.EqualFold(echo[0].Name.String(), q.Name.String()):
		return half{err: errStray}
	case r.unknown && len(r.addrs) > 0:
		return half{err: errCut}
	case open && !head.Authoritative && (r.refers || !head.RecursionAvailable):
		return half{err: errLame}
	}
	r.dangles = open && r.aliases != nil && !head.RecursionAvailable
	return r.half
}

// read reads the sections after the question, and reports whether they are well formed.
func (r *records) read(p *dnsmessage.Parser, kind dnsmessage.Type) bool {
	return each(p.AnswerHeader, func(h dnsmessage.ResourceHeader) error {
		return r.readAnswer(p, h.Type, kind)
	}) && each(p.AuthorityHeader, func(h dnsmessage.ResourceHeader) error {
		r.denies, r.refers = r.denies || h.Type == dnsmessage.TypeSOA, r.refers || h.Type == dnsmessage.TypeNS
		return p.SkipAuthority()
	}) && each(p.AdditionalHeader, func(h dnsmessage.ResourceHeader) error {
		if h.Type == dnsmessage.TypeOPT {
			r.code = h.ExtendedRCode(r.code)
		}
		return p.SkipAdditional()
	})
}

func (r *records) readAnswer(p *dnsmessage.Parser, kind, asked dnsmessage.Type) error {
	switch kind {
	case asked:
		body, err := p.UnknownResource() // AResource would not check the length
		ip, ok := netip.AddrFromSlice(body.Data)
		if err != nil || !ok || ip.Is4() != (kind == dnsmessage.TypeA) {
			return errCut
		}
		r.addrs = append(r.addrs, ip.Unmap())
		return nil
	case dnsmessage.TypeCNAME:
		body, err := p.CNAMEResource()
		r.aliases = append(r.aliases, strings.ToLower(body.CNAME.String()))
		return err
	default:
		return p.SkipAnswer()
	}
}

// each calls read for the records of a section, and reports whether it has reached the end.
func each(next func() (dnsmessage.ResourceHeader, error), read func(dnsmessage.ResourceHeader) error) bool {
	for {
		if h, err := next(); err != nil || read(h) != nil {
			return errors.Is(err, dnsmessage.ErrSectionDone)
		}
	}
}
