// The commands for a vector set (value_commands.h). Even a whole one is sent with VADD, which leaves the work
// of linking its graph to the follower.
#include <utility>

#include "coterie/server/state/edits/tree_changes.h"
#include "coterie/server/state/follow/value_commands.h"
#include "coterie/server/state/search/vector_element.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state::follow {

namespace {

void add_vector(CommandWriter& out, std::string_view key, const FieldText& field) {
  const search::VectorElement element(field.value.view());
  out.begin(element.attributes.empty() ? 6 : 8);
  out.words(
      "VADD", key, "FP32", search::encode_vector(element.vector(), search::NumberType::float32),
      field.field.view(), search::quantization_options[static_cast<size_t>(element.quantization)]);
  if (!element.attributes.empty()) out.words("SETATTR", element.attributes);
}

std::pair<size_t, search::Quantization> shape_of_vectors(const HashValue& set) {
  const FieldText first = set.at(0);
  const search::VectorElement element(first.value.view());
  return {element.dimensions, element.quantization};
}

class WholeVectorSet : public ValueCommands {
 public:
  WholeVectorSet(std::string_view key, const Value& value) : key_(key), value_(value) {}

  Progress write(CommandWriter& out) override {
    if (!out.has_values([&](WantedValues& wanted) { want_content(value_, 0, 0, wanted); }))
      return Progress::paused;
    for (; sent_ < value_.elements(); ++sent_) {
      if (!out.has_room()) return Progress::paused;
      if (sent_ == 0) out.command("UNLINK", key_);
      add_vector(out, key_, value_.fields().at(sent_));
    }
    return Progress::done;
  }

 private:
  const std::string_view key_;
  const Value& value_;
  uint64_t sent_ = 0;
};

class VectorSetDelta : public ValueCommands {
 public:
  VectorSetDelta(std::string_view key, const HashValue& before, const HashValue& after)
      : key_(key), before_(before.persistent_tree()), after_(after.persistent_tree()) {}

  Progress write(CommandWriter& out) override {
    const auto same = [](const HashField& a, const HashField& b) {
      return same_bytes(a.field, b.field) && same_bytes(a.value, b.value);
    };
    const auto put = [&](const HashField* old, const HashField* now) {
      if (old != nullptr) out.command("VREM", key_, old->field.view());
      if (now != nullptr) add_vector(out, key_, now->text());
      return true;
    };
    return visit_changes(before_, after_, at_, out.budget(), same, put) ? Progress::done
                                                                        : Progress::paused;
  }

 private:
  const std::string_view key_;
  const CowTree<HashTraits>&before_, &after_;
  TreePosition at_;
};

}  // namespace

std::unique_ptr<ValueCommands> whole_vector_set(std::string_view key, const Value& value) {
  return std::make_unique<WholeVectorSet>(key, value);
}

std::unique_ptr<ValueCommands> vector_set_delta(std::string_view key, const HashValue& before,
                                                const HashValue& after) {
  if (shape_of_vectors(before) != shape_of_vectors(after)) return nullptr;
  return std::make_unique<VectorSetDelta>(key, before, after);
}

}  // namespace coterie::state::follow
