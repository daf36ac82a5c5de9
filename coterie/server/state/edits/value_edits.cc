// See value_edits.h. Whole values, strings, sets, hashes and sorted sets are here.
#include "coterie/server/state/edits/value_edits.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numeric>

#include "coterie/server/state/edits/tree_changes.h"
#include "coterie/server/state/values/tree_frames.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

namespace {

using snapshot::FrameReader;

class WholeValueEdits : public ValueEdits {
 public:
  explicit WholeValueEdits(const Value& value) : value_(value) {}

  bool write(EditWriter& out) override {
    while (written_ < value_.elements()) {
      if (!out.has_room()) return false;
      snapshot::FrameWriter& frame = out.begin(EditKind::elements);
      frame.put<uint8_t>(value_.is(ValueType::hash) && value_.hash().has_deadlines() ? 1 : 0);
      snapshot::ElementWriter elements(frame, &bookmark_);
      const uint64_t count = value_.write_elements(written_, elements);
      out.end(elements.tail().view());
      out.charge(count * EditWriter::work_of_edit);
      written_ += count;
    }
    return true;
  }
  uint64_t blocks_done() const override { return written_; }

 private:
  const Value& value_;
  uint64_t written_ = 0;
  snapshot::ElementWriter::Bookmark bookmark_;
};

class TreeEdits : public ValueEdits {
 public:
  TreeEdits(const Value& value, std::span<const uint64_t> missing)
      : trees_(CollectionTrees::of(value)), missing_(missing) {}

  bool write(EditWriter& out) override {
    if (!std::exchange(has_begun_, true)) write_sizes(out);
    while (position_ < trees_.positions()) {
      if (!out.has_room()) return false;
      position_ = write_leaves(out.frame(), trees_, position_, 0);
    }
    return true;
  }
  uint64_t want_values(const Value&, uint64_t bytes_max, WantedValues& wanted) const override {
    return trees_.want_positions(position_, bytes_max + snapshot::FrameWriter::tail_bytes_least,
                                 wanted);
  }

 private:
  void write_sizes(EditWriter& out) const {
    snapshot::FrameWriter& frame = out.begin(EditKind::begin_trees);
    frame.put(std::accumulate(missing_.begin(), missing_.end(), trees_.positions()));
    for (size_t i = 0; i < trees_.all().size(); ++i)
      frame.put(trees_.all()[i].size() + (missing_.empty() ? 0 : missing_[i]));
    out.end();
  }

  const CollectionTrees trees_;
  const std::span<const uint64_t> missing_;
  uint64_t position_ = 0;
  bool has_begun_ = false;
};

uint64_t length_of_either_string(const Value& value) {
  return value.is(ValueType::string) ? value.string().size() : value.as<PagedString>().size();
}

// REQUIRES: both are strings of one kind, and `after` is not shorter
class StringEdits : public ValueEdits {
 public:
  StringEdits(const Value& before, const Value& after) : before_(before), after_(after) {}

  bool write(EditWriter& out) override {
    static constexpr char zeros[block_bytes] = {};
    const uint64_t length = length_of_either_string(after_);
    for (; offset_ < length; out.charge(EditWriter::work_of_element)) {
      if (!out.has_room()) return false;
      std::string_view old = piece_of(before_), now = piece_of(after_);
      if (old.data() != now.data() || old.size() != now.size()) {
        now = now.substr(0, block_bytes);
        // A paged string fills a gap with zeros when something is written behind it.
        if (old.empty() && after_.is(ValueType::paged_string) && offset_ + now.size() < length)
          old = {zeros, sizeof zeros};
        if (!old.starts_with(now)) out.put(EditKind::overwrite, offset_, now);
      }
      offset_ += now.size();
    }
    return true;
  }

 private:
  static constexpr size_t block_bytes = 4096;

  std::string_view piece_of(const Value& value) const {
    if (offset_ >= length_of_either_string(value)) return {};
    return value.is(ValueType::string) ? value.string().substr(static_cast<size_t>(offset_))
                                       : value.as<PagedString>().piece_at(offset_);
  }

  const Value& before_;
  const Value& after_;
  uint64_t offset_ = 0;
};

class SetEdits : public ValueEdits {
 public:
  SetEdits(const SetValue& before, const SetValue& after) : before_(before), after_(after) {}

  bool write(EditWriter& out) override {
    return visit_changes(before_.tree(), after_.tree(), at_, out, same_bytes,
                         [&](const Bytes* old, const Bytes* now) {
                           now != nullptr ? out.put(EditKind::set_element, now->view())
                                          : out.put(EditKind::remove_element, old->view());
                           return true;
                         });
  }

 private:
  const SetValue& before_;
  const SetValue& after_;
  TreePosition at_;
};

class HashEdits : public ValueEdits {
 public:
  HashEdits(const HashValue& before, const HashValue& after) : before_(before), after_(after) {}

  bool write(EditWriter& out) override {
    const auto same = [](const HashField& a, const HashField& b) {
      return same_bytes(a.field, b.field) && same_bytes(a.value, b.value);
    };
    const auto same_expiring = [&](const ExpiringField& a, const ExpiringField& b) {
      return a.deadline_ms == b.deadline_ms && same(a, b);
    };
    const auto put = [&](const HashField* old, const HashField* now) {
      if (now != nullptr) {
        const std::string_view field = now->field.view();
        out.put(EditKind::set_element, field, now->value.view(), after_.deadline_ms(field));
      } else if (!after_.find(old->field.view(), INT64_MIN)) {  // or else it is in the other tree
        out.put(EditKind::remove_element, old->field.view());
      }
      return true;
    };
    return visit_changes(before_.persistent_tree(), after_.persistent_tree(), persistent_, out,
                         same, put) &&
           visit_changes(before_.expiring_tree(), after_.expiring_tree(), expiring_, out,
                         same_expiring, put);
  }

 private:
  const HashValue& before_;
  const HashValue& after_;
  TreePosition persistent_, expiring_;
};

class SortedSetEdits : public ValueEdits {
 public:
  SortedSetEdits(const SortedSetValue& before, const SortedSetValue& after)
      : before_(before.by_member()), after_(after.by_member()) {}

  bool write(EditWriter& out) override {
    const auto same = [](const ScoredMember& a, const ScoredMember& b) {
      return a.score == b.score && same_bytes(a.member, b.member);
    };
    return visit_changes(before_, after_, at_, out, same,
                         [&](const ScoredMember* old, const ScoredMember* now) {
                           now != nullptr ? out.put(EditKind::set_element, now->member.view(),
                                                    std::bit_cast<uint64_t>(now->score))
                                          : out.put(EditKind::remove_element, old->member.view());
                           return true;
                         });
  }

 private:
  SortedSetValue::MemberTree before_, after_;
  TreePosition at_;
};

template <class Edits, class Collection>
std::unique_ptr<ValueEdits> edits_unless_packed(const Collection& before, const Collection& after) {
  if (before.is_packed() || after.is_packed()) return nullptr;
  return std::make_unique<Edits>(before, after);
}

bool apply_elements(FrameReader& in, Value& value) {
  const bool timed = in.get<uint8_t>() != 0;
  if (value.is(ValueType::stream) || (timed && !value.is(ValueType::hash))) return false;
  while (!in.at_end()) {
    if (value.read_elements(in, UINT64_MAX, timed) == 0) return false;
  }
  return true;
}

bool apply_overwrite(FrameReader& in, Value& value) {
  const auto offset = in.get<uint64_t>();
  const std::string_view bytes = in.get_bytes();
  if (offset > PagedString::bytes_max) return false;
  if (value.is(ValueType::paged_string)) {
    if (offset + bytes.size() > PagedString::bytes_max) return false;
    return value.as<PagedString>().overwrite(offset, bytes), true;
  }
  if (!value.is(ValueType::string) || offset > value.string().size() ||
      offset + bytes.size() > PagedString::bytes_max)
    return false;
  const std::string_view within = bytes.substr(0, value.string().size() - offset);
  if (!within.empty()) std::ranges::copy(within, value.string_for_write() + offset);
  if (within.size() < bytes.size()) value.append_to_string(bytes.substr(within.size()));
  return true;
}

bool apply_set_element(FrameReader& in, Value& value) {
  const std::string_view name = in.get_bytes();
  if (value.is(ValueType::set)) return value.set().add(name);
  if (value.is(ValueType::sorted_set)) {
    const auto score = std::bit_cast<double>(in.get<uint64_t>());
    return !std::isnan(score) && (value.sorted_set().set(name, score), true);
  }
  const std::string_view text = in.get_bytes();
  const auto deadline_ms = in.get<int64_t>();
  if (deadline_ms == no_deadline) return value.has_fields() && (value.set_field(name, text), true);
  return value.is(ValueType::hash) && deadline_ms > 0 &&
         deadline_ms <= HashValue::deadline_ms_max &&
         (value.hash().set(name, text, deadline_ms), true);
}

bool apply_remove_element(FrameReader& in, Value& value) {
  const std::string_view name = in.get_bytes();
  if (value.is(ValueType::set)) return value.set().erase(name);
  if (value.is(ValueType::sorted_set)) return value.sorted_set().erase(name);
  return value.has_fields() && value.erase_field(name);
}

}  // namespace

uint64_t ValueEdits::want_values(const Value& value, uint64_t bytes_max,
                                 WantedValues& wanted) const {
  return want_content(value, blocks_done(), bytes_max, wanted);
}

std::unique_ptr<ValueEdits> tree_edits(const Value& value, std::span<const uint64_t> missing) {
  return std::make_unique<TreeEdits>(value, missing);
}

std::unique_ptr<ValueEdits> edits_from_empty(const Value& value) {
  // In one order, each element would cost a block of the other. There are blocks only from level 18 on.
  if (value.has_stored_leaves() && has_two_orders(value)) return tree_edits(value);
  // The elements of a stream in a snapshot must agree with each other, which those of a half-edited one
  // need not do.
  if (value.is(ValueType::stream)) return stream_edits(StreamValue().get(), value.stream().get());
  return std::make_unique<WholeValueEdits>(value);
}

std::unique_ptr<ValueEdits> edits_between(const Value& before, const Value& after) {
  constexpr uint64_t small_bytes_max = 512;
  if (before.type() != after.type() || after.content_bytes() <= small_bytes_max ||
      after.elements() < before.elements() / 2)
    return nullptr;
  switch (after.type()) {
    case ValueType::string:
    case ValueType::paged_string:
      if (length_of_either_string(after) < length_of_either_string(before)) return nullptr;
      return std::make_unique<StringEdits>(before, after);
    case ValueType::list:
      if (before.list().is_packed() || after.list().is_packed()) return nullptr;
      return list_edits(before.list(), after.list());
    case ValueType::hash:
    case ValueType::vector_set:
    case ValueType::bloom_filter:
      return edits_unless_packed<HashEdits>(before.fields(), after.fields());
    case ValueType::set:
      return edits_unless_packed<SetEdits>(before.set(), after.set());
    case ValueType::sorted_set:
      return edits_unless_packed<SortedSetEdits>(before.sorted_set(), after.sorted_set());
    case ValueType::stream:
      return stream_edits(before.stream().get(), after.stream().get());
    case ValueType::json:
      return document_edits(before.json(), after.json());
  }
  return nullptr;
}

bool apply_edit(EditKind edit, FrameReader& in, Value& value) {
  if (edit == EditKind::elements) return apply_elements(in, value);
  if (edit == EditKind::overwrite) return apply_overwrite(in, value);
  if (edit == EditKind::set_element) return apply_set_element(in, value);
  if (edit == EditKind::remove_element) return apply_remove_element(in, value);
  if (value.is(ValueType::list)) return apply_list_edit(edit, in, value.list());
  if (value.is(ValueType::stream)) return apply_stream_edit(edit, in, value.stream().change());
  return value.is(ValueType::json) && apply_document_edit(edit, in, value.json());
}

}  // namespace coterie::state
