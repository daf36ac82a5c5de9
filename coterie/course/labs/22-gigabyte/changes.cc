// See changes.h.
#include "coterie/course/labs/22-gigabyte/changes.h"

#include <set>
#include <string_view>

#include "coterie/base/codec.h"
#include "coterie/base/digest.h"
#include "coterie/course/algorithms/delta/delta.h"

namespace coterie::labs::bulk {

namespace {

delta::Delta diff_fixed_blocks(const delta::Signature& signature, std::string_view file) {
  delta::Delta changes{0, hash_of(file), {delta::Piece{}}};
  for (size_t i = 0, at = 0; at < file.size(); ++i, at += signature.block_bytes) {
    const std::string_view block = file.substr(at, signature.block_bytes);
    delta::Piece& last = changes.pieces.back();
    if (i < signature.strong.size() && hash_of(block, signature.seed) == signature.strong[i]) {
      if (last.length == 0) last.offset = at;
      last.length += block.size();
    } else if (last.length == 0) {
      last.literal += block;
    } else {
      changes.pieces.push_back({std::string(block)});
    }
  }
  return changes;
}

}  // namespace

Versions edited_file(size_t bytes, size_t edits, Random& random) {
  // What is inserted occurs nowhere else, so that it never completes a block by chance.
  std::string file(bytes + 8, 0);
  for (size_t at = 0; at < bytes; at += 8) store_le(&file[at], random.next() & 0x7f7f7f7f7f7f7f7f);
  file.resize(bytes);
  std::multiset<size_t> places;
  while (places.size() < edits) places.insert(static_cast<size_t>(random.below(bytes)));
  Versions versions{file, file};
  size_t inserted = 0;
  for (const size_t place : places) versions.new_file.insert(place + inserted++, 1, '\xff');
  return versions;
}

Traffic synchronize(const Versions& versions, uint32_t block_bytes, Method method) {
  const std::string_view known =
      method == Method::everything ? std::string_view() : versions.old_file;
  const delta::Signature signature = delta::sign(known, block_bytes, 1);
  const delta::Delta changes = method == Method::fixed_blocks
                                   ? diff_fixed_blocks(signature, versions.new_file)
                                   : *diff(signature, versions.new_file);
  const Result<std::string> copy = patch(known, changes, versions.new_file.size());
  return {static_cast<double>(changes.literal_bytes()),
          static_cast<double>(to_wire(signature).size() + to_wire(changes).size()),
          copy && *copy == versions.new_file};
}

}  // namespace coterie::labs::bulk
