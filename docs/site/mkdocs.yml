# build.py copies this file and the pages into the build directory. Paths are relative to the repository's root.
site_name: Flotilla
site_description: A replicated database that runs inside your C++20 program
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
  - Start:
      - docs/start.md
      - docs/install.md
      - docs/concepts.md
      - examples/README.md
  - Build:
      - docs/commands.md
      - docs/tables.md
      - docs/schema-changes.md
      - docs/reading.md
      - docs/queries.md
      - docs/consumers.md
      - docs/tokens.md
      - docs/services.md
      - docs/testing.md
      - docs/upgrading.md
      - docs/http.md
      - docs/redis.md
      - docs/c.md
      - docs/python.md
  - Run:
      - docs/operate.md
      - docs/import.md
      - docs/troubleshooting.md
      - docs/recovery.md
      - docs/journal.md
      - docs/disasters.md
      - SECURITY.md
      - docs/tuning.md
      - docs/scaling.md
  - Evaluate:
      - docs/guarantees.md
      - docs/limits.md
      - docs/performance.md
      - docs/comparison.md
      - docs/migrating.md
  - Reference:
      - docs/api.md
      - docs/compatibility.md
      - docs/programs-for-0.1.md
      - CHANGELOG.md
  - Internals:
      - docs/design.md
      - ARCHITECTURE.md
      - CONTRIBUTING.md
