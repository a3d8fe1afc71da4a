# Routes of traefik 3 to three nodes, for /etc/traefik/hellojohn.yaml. Change: the addresses of the nodes, the
# certificate, the name. The nodes need CLUSTER_WRITE_MODE=forward, and the settings in docs/install/load-balancers.md.

tls:
  certificates:
    - certFile: /etc/traefik/hellojohn.pem
      keyFile: /etc/traefik/hellojohn-key.pem

http:
  routers:
    hellojohn-keys:
      rule: Host(`login.example.net`) && PathRegexp(`^(/t/[^/]+)?/\.well-known/`)
      priority: 2
      entryPoints: [websecure]
      tls: {}
      middlewares: [hellojohn-retry]
      service: hellojohn-keys
    # Remove this router unless the nodes have GRPC_ADDR=:50051, because each failed check is logged.
    hellojohn-grpc:
      rule: Host(`login.example.net`) && (PathPrefix(`/auth.IdentityService/`) || PathPrefix(`/grpc.`))
      priority: 2
      entryPoints: [websecure]
      tls: {}
      middlewares: [hellojohn-retry]
      service: hellojohn-grpc
    # /metrics and /readyz are for the monitoring, which asks the nodes.
    hellojohn:
      rule: Host(`login.example.net`) && !Path(`/metrics`) && !Path(`/readyz`)
      priority: 1
      entryPoints: [websecure]
      tls: {}
      middlewares: [hellojohn-retry]
      service: hellojohn
    # For nodes with UI_SERVER_ADDR=:9080.
    hellojohn-console:
      rule: Host(`console.example.net`)
      entryPoints: [console]
      tls: {}
      middlewares: [hellojohn-administrators, hellojohn-retry]
      service: hellojohn-console

  middlewares:
    # Change: the networks of your administrators.
    hellojohn-administrators:
      ipAllowList: {sourceRange: [127.0.0.1, 10.0.0.0/8]}
    # Repeats only a request that reached no node. An attempt can go to the same dead node again, so there are many.
    hellojohn-retry:
      retry: {attempts: 10, initialInterval: 20ms}

  services:
    # Keys and discovery: any node that has them. They need no PostgreSQL.
    hellojohn-keys:
      loadBalancer:
        servers: &nodes
          - url: http://192.0.2.1:8080
          - url: http://192.0.2.2:8080
          - url: http://192.0.2.3:8080
        serversTransport: hellojohn
        healthCheck: {path: /.well-known/jwks.json, interval: 1s, timeout: 2s}
    hellojohn-grpc:
      loadBalancer:
        servers:
          - url: h2c://192.0.2.1:50051
          - url: h2c://192.0.2.2:50051
          - url: h2c://192.0.2.3:50051
        serversTransport: hellojohn-grpc
        healthCheck: {path: "/readyz?for=lb", interval: 1s, timeout: 2s}
    # It has no health check, so it stays open while PostgreSQL is down.
    hellojohn-console:
      loadBalancer:
        servers:
          - url: http://192.0.2.1:9080
          - url: http://192.0.2.2:9080
          - url: http://192.0.2.3:9080
        serversTransport: hellojohn
    # People and administrators: any node that is ready.
    # With for=lb, a node without PostgreSQL stays in unless another node has it, so requests can wait for a new primary.
    hellojohn:
      loadBalancer:
        servers: *nodes
        serversTransport: hellojohn
        healthCheck: {path: "/readyz?for=lb", interval: 1s, timeout: 2s}

  serversTransports:
    hellojohn:
      # On an idle connection to a machine that has fallen silent, a request would wait in vain and not go to another node.
      maxIdleConnsPerHost: -1
      forwardingTimeouts:
        dialTimeout: 500ms
        # Longer than HTTP_REQUEST_TIMEOUT, so that the node says what became of a request.
        responseHeaderTimeout: 35s
    # gRPC calls share a connection. They only read, so a client can repeat them.
    hellojohn-grpc:
      forwardingTimeouts:
        dialTimeout: 500ms
        responseHeaderTimeout: 35s
        # Shorter than HTTP_IDLE_TIMEOUT, so that no call meets a connection that the node is closing.
        idleConnTimeout: 60s
