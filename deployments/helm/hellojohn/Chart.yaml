apiVersion: v2
name: hellojohn
description: A multi-tenant identity provider, as a cluster of three or five nodes
type: application
version: 0.5.0
appVersion: 0.5.0
# For minReadySeconds of a StatefulSet.
kubeVersion: ">=1.25.0-0"
keywords: [identity, oauth2, openid-connect]
