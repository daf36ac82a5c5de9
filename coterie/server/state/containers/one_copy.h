// Every group of a node has the same users, libraries and schemas of indexes. What is made of the same bytes is
// kept only once in a thread, for as long as anybody holds it. No result may depend on that.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "coterie/base/digest.h"
#include "coterie/base/result.h"

namespace coterie::state {

// make() -> Result<T> is called unless there is a T of these bytes. REQUIRES: equal bytes make equal objects
template <class T, class Make>
Result<std::shared_ptr<const T>> one_copy_of(std::string_view bytes, const Make& make) {
  struct Made {
    std::string bytes;
    T object;
  };
  thread_local std::map<uint64_t, std::weak_ptr<const Made>> all;
  thread_local size_t sweep_at = 0;
  if (all.size() >= sweep_at) {
    std::erase_if(all, [](const auto& one) { return one.second.expired(); });
    sweep_at = 2 * all.size() + 1;
  }
  std::weak_ptr<const Made>& known = all[hash_of(bytes)];
  std::shared_ptr<const Made> made = known.lock();
  if (made == nullptr || made->bytes != bytes) {
    Result<T> object = make();
    if (!object) return std::unexpected(object.error());
    known = made = std::make_shared<const Made>(Made{std::string(bytes), *std::move(object)});
  }
  return std::shared_ptr<const T>(made, &made->object);
}

}  // namespace coterie::state
