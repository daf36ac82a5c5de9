// The text of an element of a collection: a view of stored bytes, or the digits of an integer that
// is stored in binary. It and its copies are valid until the collection is changed.
#pragma once

#include <cstdint>
#include <string_view>

namespace coterie::state {

class ElementText {
 public:
  explicit ElementText(std::string_view stored)
      : stored_(stored.data()), size_(static_cast<uint32_t>(stored.size())) {}
  explicit ElementText(int64_t integer);

  bool is_printed() const { return stored_ == nullptr; }
  // Into this object, if is_printed().
  std::string_view view() const { return {is_printed() ? digits_ : stored_, size_}; }
  size_t size() const { return size_; }

 private:
  const char* stored_ = nullptr;
  uint32_t size_ = 0;
  char digits_[20];
};

}  // namespace coterie::state
