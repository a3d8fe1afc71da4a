name: Conformance
settings:
  issuerMode: path
  discoveryEndpoints: tenant
