// See versions.h.
#include "coterie/course/algorithms/replicate/versions.h"

#include <utility>

#include "coterie/base/digest.h"

namespace coterie::replicate {

namespace {

// visit(const Written&) for all that is held.
template <class Visit>
void each(const Versions& versions, Visit&& visit) {
  for (const auto& entry : versions.siblings.entries()) visit(entry.value);
  if (versions.newest.stamp().by) visit(versions.newest.value());
}

}  // namespace

std::vector<std::string> Versions::values() const {
  std::vector<std::string> values;
  each(*this, [&](const Written& written) {
    if (!written.removed_at) values.push_back(written.value);
  });
  return values;
}

size_t Versions::size() const {
  size_t size = 0;
  each(*this, [&](const Written& written) { size += written.removed_at ? 0 : 1; });
  return size;
}

bool Versions::removed_before(WallTime then) const {
  bool removed = !empty();
  each(*this, [&](const Written& written) {
    removed &= written.removed_at && *written.removed_at < then;
  });
  return removed;
}

void Versions::write(Conflicts conflicts, NodeId writer, const Context& seen, WallTime now,
                     Written written) {
  if (conflicts == Conflicts::siblings)
    siblings.update(writer, seen, std::move(written));
  else
    newest.set(writer, now, std::move(written));
}

void Versions::merge(const Versions& other) {
  siblings.sync(other.siblings);
  newest.merge(other.newest);
}

uint64_t Versions::digest() const {
  if (empty()) return 0;
  Digest digest;
  for (const auto& entry : siblings.entries()) {
    digest.add(entry.dot.node.value);
    digest.add(entry.dot.counter);
    digest.add(entry.value.value);
  }
  for (const clock::Dot& seen : siblings.context().entries()) {
    digest.add(seen.node.value);
    digest.add(seen.counter);
  }
  if (newest.stamp().by) {
    digest.add(static_cast<uint64_t>(newest.stamp().at.ms));
    digest.add(newest.stamp().by.value);
    digest.add(newest.stamp().number);
    digest.add(newest.value().value);
  }
  return digest.value();
}

}  // namespace coterie::replicate
