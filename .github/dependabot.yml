version: 2
updates:
  - package-ecosystem: cargo
    directory: /
    schedule:
      interval: weekly
    groups:
      # Cargo.toml pins bergshamra and openraft exactly. Each needs its own review: see docs/develop/decisions.md.
      bergshamra:
        patterns: ["bergshamra*"]
      openraft:
        patterns: ["openraft*"]
      crates:
        patterns: ["*"]
        exclude-patterns: ["bergshamra*", "openraft*"]
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directories: [/, /.github/actions/prepare]
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
