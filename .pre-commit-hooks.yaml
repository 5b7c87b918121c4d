# Hooks for pre-commit (https://pre-commit.com). See docs/validate.md.
- id: muster-validate
  name: muster validate
  description: Validates muster configuration files.
  # `language: node` would install all of muster's development dependencies.
  language: script
  entry: packaging/ci/muster.sh validate
  # Only the user knows the directories that agents load. Without them in `args`, the changed files are validated.
  files: \.(json5?|hcl)$
  exclude: (^|/)muster\.schema\.json$
  # The first run downloads muster, and definitions in different files must be validated together.
  require_serial: true
