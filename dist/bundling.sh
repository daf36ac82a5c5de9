# What dist/tarball and dist/image share. The caller passes its own arguments, and gets `build`, `out`, `server`, `source`, `version`,
# `epoch` and an empty folder `work`. SERVER takes the place of the build folder's program `coterie`.
# shellcheck shell=bash disable=SC2034
set -euo pipefail
shopt -s inherit_errexit
export LC_ALL=C
umask 022
build=$(realpath "$1")
mkdir -p "$2"
out=$(realpath "$2")
server=$(realpath "${3:-$build/coterie}")
source=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
version=$("$build/coterie" --version | awk 'NR == 1 { print $2 }')
# All files get this time, so that the same programs give the same archive.
epoch=${SOURCE_DATE_EPOCH:-$(git -C "$source" log -1 --format=%ct 2>/dev/null || echo 0)}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# loader_of PROGRAM: the path of the dynamic loader that it asks for.
loader_of() { readelf --program-headers "$1" | sed -n 's/.*program interpreter: \(.*\)]/\1/p'; }

# libraries_of PROGRAM...: the paths of all shared libraries that they load, except the loader. The system's own go before those of the compiler.
libraries_of() {
  local listed
  listed=$(LD_LIBRARY_PATH=/usr/lib/$(dpkg-architecture -qDEB_HOST_MULTIARCH) ldd "$@")
  if grep 'not found' <<<"$listed" >&2; then return 1; fi
  awk '$2 == "=>" { print $3 }' <<<"$listed" | sort -u
}

# packages_of FILE...: the Debian packages that they belong to. dpkg knows a file either below /usr or without it.
packages_of() {
  local file real
  for file in "$@"; do
    real=$(realpath "$file")
    dpkg -S "$real" 2>/dev/null || dpkg -S "${real#/usr}" 2>/dev/null || dpkg -S "$file" 2>/dev/null ||
      { echo "$file is in no package, so its licence is unknown" >&2; return 1; }
  done | grep -v '^diversion' | cut -d: -f1 | sort -u
}

# The C library loads these modules for every encoding but UTF-8.
converters=/usr/lib/$(dpkg-architecture -qDEB_HOST_MULTIARCH)/gconv

# Libraries that are compiled into the programs, by one of their headers.
compiled_in=(/usr/include/{lua5.1/lua.h,CLI/CLI.hpp,boost/version.hpp})

# write_licences FOLDER PACKAGE...: their terms, the texts that those refer to, and where their sources are.
write_licences() {
  local folder=$1 package
  shift
  for package in "$@"; do install -D -m 644 "/usr/share/doc/$package/copyright" "$folder/$package"; done
  cp -rL /usr/share/common-licenses "$folder"
  {
    echo "Coterie comes with these packages of $(. /etc/os-release && echo "$PRETTY_NAME"). Each has its terms in the file of its name."
    echo "The texts that they refer to are in common-licenses. This command fetches a package's source: apt-get source SOURCE=VERSION"
    echo
    dpkg-query -W -f '${Package} ${source:Package}=${source:Version}\n' "$@" | sort -u
  } >"$folder/SOURCES"
}

# pack OWNER TAR-ARGUMENT...: tar, without anything that depends on who runs it or when.
pack() { tar --format=gnu --sort=name --mtime="@$epoch" --numeric-owner --owner="$1" --group="$1" "${@:2}"; }
