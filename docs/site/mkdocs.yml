# build.py copies this file and the pages into the build directory. Paths are relative to the repository's root.
site_name: Flotilla
site_description: A replicated database that runs inside your C++ program
docs_dir: pages
use_directory_urls: false
theme:
  name: material
  font: false
  logo: docs/images/logo.svg
  favicon: docs/images/logo.svg
  features: [navigation.sections, navigation.top, toc.integrate]
extra_css: [docs/site/site.css]
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true}
nav:
  - Overview: README.md
  - Tutorial:
      - docs/tutorial.md
      - docs/concepts.md
      - examples/README.md
  - Guides:
      - Building:
          - docs/install.md
          - docs/commands.md
          - docs/tables.md
          - docs/rules.md
          - docs/background.md
          - docs/changing.md
          - docs/reading.md
          - docs/queries.md
          - docs/sql.md
          - docs/consumers.md
          - docs/testing.md
      - Clients and languages:
          - docs/transactions.md
          - docs/services.md
          - docs/routes.md
          - docs/tokens.md
          - docs/typescript.md
          - docs/python.md
          - docs/c.md
      - Operating:
          - docs/operate.md
          - docs/production.md
          - docs/console.md
          - docs/kubernetes.md
          - SECURITY.md
          - docs/upgrading.md
          - docs/import.md
          - docs/tuning.md
      - Recovering:
          - docs/troubleshooting.md
          - docs/recovery.md
          - docs/journal.md
          - docs/disasters.md
  - Reference:
      - docs/api.md
      - docs/cli.md
      - docs/reference.md
      - docs/http.md
      - docs/values.md
      - docs/redis.md
      - docs/guarantees.md
      - docs/limits.md
      - docs/performance.md
      - docs/comparison.md
      - docs/compatibility.md
      - CHANGELOG.md
  - Internals:
      - docs/design.md
      - ARCHITECTURE.md
      - CONTRIBUTING.md
