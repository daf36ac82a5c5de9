// See file_rewrite.h.
#include "coterie/server/log/file_rewrite.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/crc32c.h"

namespace coterie::store {

namespace {

// Reads a piece of the old file and writes it to the new one; sums what it has read.
Step copying(world::Disk& disk, std::weak_ptr<void> owner, const FileRewrite& rewrite,
             uint64_t offset, std::shared_ptr<uint32_t> crc) {
  const uint64_t size_bytes = std::min(rewrite_piece_bytes, rewrite.used_bytes - offset);
  return [&disk, owner = std::move(owner), name = rewrite.name, to = rewrite.unfinished_name,
          offset, size_bytes, crc = std::move(crc)](world::Disk::Done done) {
    disk.read(name, offset, size_bytes,
              [&disk, owner, to, offset, crc, done = std::move(done)](Result<Payload> piece) {
                if (owner.expired()) return;
                if (!piece) return done(std::unexpected(std::move(piece).error()));
                *crc = crc32c(piece->view(), *crc);
                disk.write(to, offset, {*std::move(piece)}, world::Sync::no, done);
              });
  };
}

// A page that the kernel took for clean may have been dropped since the file was checked, and what
// the disk holds been read in its stead.
Step comparing(const FileRewrite& rewrite, std::shared_ptr<uint32_t> crc) {
  return [name = rewrite.name, wanted = rewrite.crc, crc = std::move(crc)](world::Disk::Done done) {
    if (*crc == wanted) return done({});
    COTERIE_COVERAGE_MARK("segment changed while it was made anew");
    done(fail(Fault::io, name + " has changed since it was read: start the node again"));
  };
}

}  // namespace

void add_file_rewrite(world::Disk& disk, std::weak_ptr<void> owner, std::vector<Step>& steps,
                      const FileRewrite& rewrite) {
  COTERIE_ASSERT(rewrite.used_bytes <= rewrite.size_bytes);
  steps.push_back(removal(disk, rewrite.unfinished_name));
  steps.push_back([&disk, name = rewrite.unfinished_name, size_bytes = rewrite.size_bytes](
                      world::Disk::Done done) { disk.create(name, size_bytes, std::move(done)); });
  const auto crc = std::make_shared<uint32_t>(0);
  for (uint64_t at = 0; at < rewrite.used_bytes; at += rewrite_piece_bytes) {
    steps.push_back(copying(disk, owner, rewrite, at, crc));
  }
  steps.push_back(comparing(rewrite, crc));
  steps.push_back([&disk, name = rewrite.unfinished_name](world::Disk::Done done) {
    disk.sync(name, std::move(done));
  });
  steps.push_back(renaming(disk, rewrite.unfinished_name, rewrite.name));
}

}  // namespace coterie::store
