package etcdapi

import (
	"net/http"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"veche/internal/service/api"
)

// newRoutes returns what the API has over HTTP: the JSON gateway, and changes of the membership.
func (s *Front) newRoutes() (map[string]http.Handler, error) {
	gateway, err := s.newGateway()
	if err != nil {
		return nil, err
	}
	gatewayBytesMax := s.gatewayBytesMax()
	routes := map[string]http.Handler{}
	routes["POST "+api.ChangePath] = limitBody(SmallRequest, sameOrigin(s.withActor(s.serveChange)))
	routes["POST "+api.TransferPath] = limitBody(SmallRequest, sameOrigin(s.withActor(s.serveTransfer)))
	routes["/v3/"] = s.webSocket(limitBody(gatewayBytesMax, sameOrigin(s.chargeJSON(unaryJSON(gateway)))))
	for _, path := range []string{"/v3/lock/lock", "/v3/election/campaign", "/v3/auth/authenticate"} {
		routes[path] = s.webSocket(limitBody(gatewayBytesMax, sameOrigin(s.chargeJSON(unaryJSON(gateway)))))
	}
	for _, path := range []string{"/v3/watch", "/v3/lease/keepalive", "/v3/election/observe"} {
		routes[path] = s.webSocket(sameOrigin(s.chargeJSON(streamJSON(gateway))))
	}
	return routes, nil
}

// sameOrigin refuses requests that a browser sends for a page from another site.
// Programs send neither Origin nor Sec-Fetch-Site, and pass.
func sameOrigin(next http.Handler) http.Handler {
	c := http.NewCrossOriginProtection()
	c.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		writeError(w, http.StatusForbidden, status.Error(codes.PermissionDenied, "veche: a page from another site may not use this server"))
	}))
	return c.Handler(next)
}

// limitBody refuses requests whose body is longer than limit bytes.
func limitBody(limit int64, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength > limit {
			w.Header().Set("Connection", "close")
			writeError(w, http.StatusBadRequest, rpctypes.ErrGRPCRequestTooLarge)
			return
		}
		r.Body = http.MaxBytesReader(w, r.Body, limit)
		next.ServeHTTP(w, r)
	})
}

// writeError writes an error as the gateway does.
func writeError(w http.ResponseWriter, code int, err error) {
	st := status.Convert(err)
	api.WriteJSON(w, code, api.NewErrorBody(uint32(st.Code()), st.Message()))
}
