package etcdapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/service"
	"veche/internal/service/api"
	"veche/internal/sys/secure"
	"veche/raft"
)

// Change changes the configuration, through any member, and returns the new one. The
// errors are etcd's.
func (s *Front) Change(ctx context.Context, q *api.ChangeRequest) (*api.ChangeReport, error) {
	st := s.cfg.Service.State()
	what := describe(q, &st.Config)
	r, err := s.cfg.Service.Change(ctx, q)
	err = clientError(err)
	if from := callerOf(ctx); err == nil || from.Addr != nil { // this server itself repeats what fails
		s.cfg.Gate.Audit(from, what, err)
	}
	return r, err
}

// transfer does the same for a transfer of leadership.
func (s *Front) transfer(ctx context.Context, q *api.TransferRequest) (*api.TransferReport, error) {
	r, err := s.cfg.Service.Transfer(ctx, q)
	err = clientError(err)
	to := "the best member"
	if st := s.cfg.Service.State(); q.To != 0 {
		to = cmp.Or(api.CleanName(st.Named(raft.NodeID(q.To)).Name), q.To.String())
	}
	s.cfg.Gate.Audit(callerOf(ctx), "transfer of leadership to "+to, err)
	return r, err
}

func (s *Front) serveChange(w http.ResponseWriter, r *http.Request) {
	var q api.ChangeRequest
	if !readJSON(w, r, &q) {
		return
	}
	st := s.cfg.Service.State()
	service.AssignIDs(&q, &st.Config)
	report, err := s.Change(r.Context(), &q)
	writeResult(w, report, err)
}

func (s *Front) serveTransfer(w http.ResponseWriter, r *http.Request) {
	var q api.TransferRequest
	if !readJSON(w, r, &q) {
		return
	}
	report, err := s.transfer(r.Context(), &q)
	writeResult(w, report, err)
}

// readJSON decodes the body of a request. It requires the content type of JSON, which a
// page from another site cannot send without permission.
func readJSON(w http.ResponseWriter, r *http.Request, into any) bool {
	kind, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";")
	if strings.TrimSpace(kind) != "application/json" {
		writeError(w, http.StatusUnsupportedMediaType, status.Error(codes.InvalidArgument, "veche: send JSON, with the header Content-Type: application/json"))
		return false
	}
	d := json.NewDecoder(r.Body)
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		writeError(w, http.StatusBadRequest, status.Error(codes.InvalidArgument, "veche: the request cannot be read: "+withoutValues(err).Error()))
		return false
	}
	return true
}

func writeResult(w http.ResponseWriter, report any, err error) {
	if err != nil {
		writeError(w, runtime.HTTPStatusFromCode(status.Code(err)), err)
		return
	}
	api.WriteJSON(w, http.StatusOK, report)
}

// Change sends changes of the configuration to the client address of any member, with the keys
// of ctx. The error is a gRPC status with etcd's texts, or the reason why no answer arrived.
func Change(ctx context.Context, addr string, q *api.ChangeRequest) (*api.ChangeReport, error) {
	var r api.ChangeReport
	return &r, post(ctx, addr, api.ChangePath, q, &r)
}

// Transfer asks the member at a client address for a transfer of leadership, with the keys of
// ctx.
func Transfer(ctx context.Context, addr string, q *api.TransferRequest) (*api.TransferReport, error) {
	var r api.TransferReport
	return &r, post(ctx, addr, api.TransferPath, q, &r)
}

// post sends a request as JSON and decodes the answer.
func post(ctx context.Context, addr, path string, request, into any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	req, err := api.NewRequest(ctx, http.MethodPost, addr, path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	tr := api.MemberTransport(secure.FromContext(ctx))
	tr.DisableKeepAlives = true
	defer tr.CloseIdleConnections()
	res, err := tr.RoundTrip(req)
	if err != nil {
		return fmt.Errorf("%w: %w", service.ErrNoReply, err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(io.LimitReader(res.Body, forwardBytesMax))
	if err != nil {
		return fmt.Errorf("%w: %w", service.ErrNoReply, err)
	}
	if res.StatusCode == http.StatusOK {
		return json.Unmarshal(text, into)
	}
	var failure struct {
		Code    codes.Code `json:"code"`
		Message string     `json:"message"`
	}
	if err := json.Unmarshal(text, &failure); err != nil || failure.Message == "" {
		return status.Errorf(codes.Unavailable, "veche: %s answered %q; is it the client port of a veche?", addr, res.Status)
	}
	return status.Error(failure.Code, failure.Message)
}
