# What the pods of application.yaml need in a namespace that denies traffic by default.
# Do not apply it elsewhere, since it would deny them all other traffic.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: scheduler-veche
  namespace: scheduler
spec:
  podSelector:
    matchLabels: {app: scheduler}
  policyTypes: [Ingress, Egress] # if your namespace denies only ingress, delete Egress and its rules
  ingress: # add a rule that lets your Prometheus reach port 9100
    - from:
        - podSelector:
            matchLabels: {app: scheduler}
      ports:
        - {protocol: TCP, port: 7000}
  egress:
    - to:
        - podSelector:
            matchLabels: {app: scheduler}
      ports:
        - {protocol: TCP, port: 7000}
    # This rule is for the API server, but allows any address. To narrow it with an ipBlock, or to look up
    # another port, run: kubectl -n default get endpointslice kubernetes
    - ports:
        - {protocol: TCP, port: 443}
        - {protocol: TCP, port: 6443}
