# build_site.py adds the pages and the navigation. Run it with `./dev docs`.
site_name: Coterie
use_directory_urls: false  # a browser opens no index.html for a folder on disk
strict: true
plugins: []
extra_css: [assets/manual.css]
theme:
  name: material
  custom_dir: theme
  font: false  # web fonts need a network
  favicon: assets/logo.svg
  logo: assets/logo.svg
  palette: {scheme: default, primary: indigo, accent: indigo}
  features: [navigation.footer, content.code.copy]
