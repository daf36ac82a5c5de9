// See element_text.h.
#include "coterie/server/state/containers/element_text.h"

#include <charconv>

namespace coterie::state {

ElementText::ElementText(int64_t integer) {
  size_ = static_cast<uint32_t>(std::to_chars(digits_, digits_ + sizeof digits_, integer).ptr -
                                digits_);
}

}  // namespace coterie::state
