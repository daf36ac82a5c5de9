#!/usr/bin/env bash
# libraries_test.sh find|fetch BUILD SOURCE WORK: somebody else's project (stranger/) uses Coterie's libraries and runs its examples.
# Then it runs the examples of version 0.5, unchanged, if the checkout has that commit.
# find: installed into a prefix, whose headers are complete. fetch: from a git repository, as a part of the project.
set -euo pipefail
way=$1 build=$2 source=$3 work=$4
here=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
rm -rf "$work"
mkdir -p "$work/project"
cp "$here"/stranger/* "$work/project"
cp -r "$source/examples" "$work/examples"
if command -v ccache >/dev/null; then export CMAKE_CXX_COMPILER_LAUNCHER=ccache CCACHE_BASEDIR=$work CCACHE_NOHASHDIR=1; fi

if [[ $way == find ]]; then
  cmake --install "$build" --prefix "$work/prefix" --component development >"$work/install.log"
  (cd "$work/prefix/include" && find . -name '*.h' | sort | sed 's|^./\(.*\)|#include "\1"|') >"$work/project/every_header.cc"
  way_there=(-DCMAKE_PREFIX_PATH="$work/prefix")
  programs=all tests=.
else
  command -v git >/dev/null || { echo "git is not there"; exit 77; }
  mkdir "$work/repository"
  cp -r "$source/CMakeLists.txt" "$source/cmake" "$source/coterie" "$work/repository"
  git -C "$work/repository" init -q -b main
  git -C "$work/repository" add .
  git -C "$work/repository" -c user.name=tests -c user.email=tests@localhost commit -q -m "As it is"
  way_there=(-DCOTERIE_REPOSITORY="file://$work/repository")
  programs="quorums total_order" tests='^(quorums|total_order)$'  # few libraries: they are compiled for them
fi

build_and_run() {
  cmake -S "$work/project" -B "$work/build" -G Ninja -DCMAKE_BUILD_TYPE=Debug "-DEXAMPLES=$(printf '%s;' "$work"/examples/*.cc)" \
    "${way_there[@]}" >"$work/configure.log" 2>&1 || { cat "$work/configure.log"; exit 1; }
  # shellcheck disable=SC2086
  cmake --build "$work/build" --target $programs >"$work/build.log" 2>&1 || { tail -40 "$work/build.log"; exit 1; }
  ctest --test-dir "$work/build" --output-on-failure --no-tests=error -R "$tests"
}
build_and_run
if [[ $way == find ]]; then COTERIE_BINARY=$build/coterie /usr/bin/python3 -B "$here/run_with_node.py" "$work/build/orders"; fi

release=1101848f
if git -C "$source" cat-file -e $release 2>/dev/null; then
  git -C "$source" archive $release:examples | tar -xm -C "$work/examples"
  build_and_run
else
  echo "No history in this checkout: the examples of $release are not tried"
fi
rm -rf "$work"
