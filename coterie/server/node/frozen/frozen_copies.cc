// See frozen_copies.h.
#include "coterie/server/node/frozen/frozen_copies.h"

namespace coterie::node {

namespace {

// Such a copy is read from end to end, and frees its keys on the way.
bool is_read_through(FrozenCopies::Use use) {
  return use == FrozenCopies::Use::snapshot || use == FrozenCopies::Use::backup;
}

// Between entries only the snapshot stays, without which the log would grow. Within an entry, commands
// may be using the copies that commands have made.
bool is_dropped_at(FrozenCopies::Shortage shortage, FrozenCopies::Use use) {
  using enum FrozenCopies::Use;
  if (shortage == FrozenCopies::Shortage::between_entries) return use != snapshot;
  return is_read_through(use) || use == digest;
}

}  // namespace

FrozenCopies::Handle FrozenCopies::add(Use use, std::function<void()> drop) {
  std::erase_if(all_, [](const auto& one) { return one.expired(); });
  auto handle = std::make_shared<const Registration>(
      Registration{use, std::move(drop), is_read_through(use) ? pace_.add_copy() : nullptr});
  all_.push_back(handle);
  return handle;
}

void FrozenCopies::relieve(Shortage shortage) {
  for (const auto& one : all_) {
    const Handle copy = one.lock();
    if (copy != nullptr && is_dropped_at(shortage, copy->use)) copy->drop();
  }
}

}  // namespace coterie::node
