# The documentation site, which scripts/docs/site builds from docs/. It must work with MkDocs and Material for MkDocs
# as Debian 12 and Debian 13 package them. The hooks add the navigation and the URL of the repository.
site_name: serf-handler
site_description: Service discovery, health checks and configuration for a Serf cluster
site_url: !ENV [SITE_URL, '']
site_dir: target/site
hooks:
  - scripts/docs/mkdocs/hooks.py

theme:
  name: material
  custom_dir: scripts/docs/mkdocs/theme
  logo: img/logo.svg
  favicon: img/logo.svg
  # The default fonts come from Google's servers.
  font: false
  features:
    - content.code.copy
    - navigation.footer
    - navigation.sections
extra_css:
  - assets/site.css

plugins:
  - search:
      # Splits names too, so that "hold" finds guard.hold. theme/main.html has the same list.
      separator: '[\s\-_.,:;=/()\[\]{}<>"]+'
