name: Bug report
description: hellojohn fails, or behaves differently from its manual.
body:
  - type: markdown
    attributes:
      value: |
        Report a vulnerability privately, as the security policy of this repository describes.
        Remove keys, tokens, passwords and personal data from everything that you paste.
  - type: input
    id: version
    attributes:
      label: Version
      description: Paste the output of `hellojohn --version`.
    validations:
      required: true
  - type: textarea
    id: problem
    attributes:
      label: Problem
      description: Give the steps to reproduce it, the result that you expected, and the result that you got.
    validations:
      required: true
  - type: textarea
    id: deployment
    attributes:
      label: Deployment
      description: Give the installation method, the number of nodes, the version of PostgreSQL, and the reverse proxy.
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: Paste the log lines from the time of the problem.
      render: text
