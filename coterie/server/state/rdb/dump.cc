// See dump.h. Streams are in dump_stream.cc.
#include "coterie/server/state/rdb/dump.h"

#include <algorithm>
#include <bit>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/features.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/format/work_limits.h"
#include "coterie/server/state/rdb/dump_fields.h"
#include "coterie/server/state/rdb/dump_stream.h"
#include "coterie/server/state/rdb/rdb_packed.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

using rdb::Packing;

// The first byte of a payload; for streams see rdb::StreamFormat.
enum Encoding : uint8_t {
  plain_string = 0,
  plain_list = 1,
  plain_set = 2,
  plain_hash = 4,
  plain_sorted_set = 5,
  of_module = 7,
  set_as_intset = 11,
  sorted_set_as_ziplist = 12,
  hash_as_ziplist = 13,
  list_of_ziplists = 14,
  hash_as_listpack = 16,
  sorted_set_as_listpack = 17,
  list_of_listpacks = 18,
  set_as_listpack = 20,
  expiring_hash_of_valkey = 22,  // its highest; what follows is Redis' alone
  expiring_hash = 24,
  expiring_hash_as_listpack = 25,
};

// What stands before each field of a module's value, and at its end.
using rdb::module_end_mark, rdb::module_string_mark;

// Elements that follow their number, read like those of an rdb::PackedReader. An element of a hash
// or sorted set is more than one string.
class PlainReader {
 public:
  explicit PlainReader(rdb::Reader& in) : in_(in), left_(in.length()) {}

  bool has_next() { return in_.ok() && left_-- > 0; }
  std::string string() { return in_.counted_string(); }

 private:
  rdb::Reader& in_;
  uint64_t left_;
};

// Faults are latched in the reader. Nothing is allocated by a number that the payload announces.
class ValueReader {
 public:
  explicit ValueReader(rdb::Reader& in) : in_(in) {}

  Value read(uint8_t encoding, uint16_t version, int64_t now_ms) {
    if (version == rdb::version_of_valkey_9) {
      if (encoding == expiring_hash_of_valkey) return hash_of_valkey();
      in_.require(encoding < expiring_hash_of_valkey);
    }
    switch (encoding) {
      case plain_string:
        return string();
      case plain_list:
      case list_of_ziplists:
      case list_of_listpacks:
        return list(encoding);
      case plain_set:
        return set(PlainReader(in_));
      case set_as_intset:
        return set(packed(Packing::intset));
      case set_as_listpack:
        return set(packed(Packing::listpack));
      case plain_sorted_set:
        return sorted_set(PlainReader(in_));
      case sorted_set_as_ziplist:
        return sorted_set(packed(Packing::ziplist));
      case sorted_set_as_listpack:
        return sorted_set(packed(Packing::listpack));
      case plain_hash:
        return hash(PlainReader(in_));
      case hash_as_ziplist:
        return hash(packed(Packing::ziplist));
      case hash_as_listpack:
        return hash(packed(Packing::listpack));
      case expiring_hash:
        return hash_with_deadlines();
      case expiring_hash_as_listpack:
        return packed_hash_with_deadlines();
      case of_module:
        return of_a_module(in_.length());
      default:
        return stream(static_cast<rdb::StreamFormat>(encoding), now_ms);
    }
  }

 private:
  rdb::PackedReader packed(Packing packing) { return {in_, packing}; }

  Value string() {
    const std::string bytes = in_.string();
    if (bytes.size() <= Limits::value_bytes_max ||
        predates(in_.feature_level(), Old::long_strings)) {
      in_.count_string(bytes.size());
      return Value(bytes);
    }
    Value value(ValueType::paged_string);
    if (in_.require(bytes.size() <= PagedString::bytes_max))
      value.as<PagedString>().overwrite(0, bytes);
    return value;
  }

  Value list(uint8_t encoding) {
    constexpr uint64_t one_element = 1, packed_elements = 2;
    Value value(ValueType::list);
    for (PlainReader nodes(in_); nodes.has_next();) {
      uint64_t content = encoding == plain_list ? one_element : packed_elements;
      if (encoding == list_of_listpacks) content = in_.length();
      if (content == one_element) {
        value.list().push_back(nodes.string());
      } else if (in_.require(content == packed_elements)) {
        auto node = packed(encoding == list_of_ziplists ? Packing::ziplist : Packing::listpack);
        while (node.has_next()) value.list().push_back(node.string());
      }
    }
    return value;
  }

  template <class Elements>
  Value set(Elements elements) {
    Value value(ValueType::set);
    while (elements.has_next()) in_.require(value.set().add(elements.string()));
    return value;
  }

  double score(PlainReader&) { return std::bit_cast<double>(in_.little_endian(8)); }
  double score(rdb::PackedReader& elements) {
    return parse_double(elements.string()).value_or(NAN);
  }

  template <class Elements>
  Value sorted_set(Elements elements) {
    Value value(ValueType::sorted_set);
    while (elements.has_next()) {
      const std::string member = elements.string();
      const double number = score(elements);
      in_.require(!std::isnan(number) && value.sorted_set().set(member, number));
    }
    return value;
  }

  // `deadline_ms`: 0 for none.
  void add_field(Value& value, std::string_view field, std::string_view text,
                 uint64_t deadline_ms) {
    in_.require(deadline_ms <= HashValue::deadline_ms_max &&
                value.hash().set(field, text,
                                 deadline_ms == 0 ? no_deadline : static_cast<int64_t>(deadline_ms),
                                 field_order_at(in_.feature_level())));
  }

  template <class Elements>
  Value hash(Elements elements) {
    Value value(ValueType::hash);
    while (elements.has_next()) {
      const std::string field = elements.string(), text = elements.string();
      add_field(value, field, text, 0);
    }
    return value;
  }

  Value hash_with_deadlines() {
    Value value(ValueType::hash);
    const uint64_t first_deadline_ms = in_.little_endian(8);
    for (PlainReader elements(in_); elements.has_next();) {
      const uint64_t later = in_.length();
      const std::string field = elements.string(), text = elements.string();
      add_field(value, field, text, later == 0 ? 0 : first_deadline_ms + later - 1);
    }
    return value;
  }

  // Valkey allows later deadlines than Redis; those become the latest that a field can have.
  Value hash_of_valkey() {
    constexpr int64_t none = -1;
    Value value(ValueType::hash);
    for (PlainReader elements(in_); elements.has_next();) {
      const std::string field = elements.string(), text = elements.string();
      const int64_t deadline_ms = in_.signed_little_endian(8);
      in_.require(deadline_ms >= none);
      const auto kept = std::clamp<int64_t>(deadline_ms, 1, HashValue::deadline_ms_max);
      add_field(value, field, text, deadline_ms == none ? 0 : static_cast<uint64_t>(kept));
    }
    return value;
  }

  Value packed_hash_with_deadlines() {
    Value value(ValueType::hash);
    in_.raw(8);  // the first deadline
    for (auto elements = packed(Packing::listpack); elements.has_next();) {
      const std::string field = elements.string(), text = elements.string();
      add_field(value, field, text, static_cast<uint64_t>(elements.integer()));
    }
    return value;
  }

  Value of_a_module(uint64_t id) {
    if (!predates(in_.feature_level(), Old::vector_sets) && rdb::is_module_of_fields(id))
      return rdb::read_module_of_fields(in_, id);
    Value value(ValueType::json);
    if (!in_.require(!predates(in_.feature_level(), Old::json) && id == module_id_of_documents &&
                     in_.length() == module_string_mark))
      return value;
    const std::string text = in_.string();
    const json::Weight expected = json::expected_weight(text);
    if (!in_.require(in_.length() == module_end_mark) ||
        !in_.require_limit(expected.content_bytes <= JsonValue::content_bytes_max &&
                           (expected.nodes <= json::parsed_nodes_max || !in_.limits_totals())) ||
        !in_.require_memory(expected.content_bytes))
      return value;
    auto root = json::parse(text, UINT64_MAX);
    if (!in_.require(root.has_value())) return value;
    value.json().root() = *std::move(root);
    in_.require_limit(value.content_bytes() <= JsonValue::content_bytes_max);
    return value;
  }

  Value stream(rdb::StreamFormat format, int64_t now_ms) {
    Value value(ValueType::stream);
    value.stream().change() = rdb::read_stream(in_, format, now_ms);
    return value;
  }

  rdb::Reader& in_;
};

bool is_binary_document(std::string_view body) {
  rdb::Reader in(body);
  const uint64_t module_id = in.byte() == of_module ? in.length() : 0;
  return module_id != module_id_of_documents && version_of_document(module_id);
}

}  // namespace

Value read_value(rdb::Reader& in, uint8_t encoding, uint16_t version, int64_t now_ms) {
  return ValueReader(in).read(encoding, version, now_ms);
}

Result<Value> restore_value(std::string_view payload, int64_t now_ms, uint16_t feature_level,
                            const rdb::Reader::Allowance* allowance, bool keeps_expired) {
  const auto body = rdb::body_of(payload, feature_level);
  if (!body) return fail(Fault::corrupt, "ERR DUMP payload version or checksum are wrong");
  if (!predates(feature_level, Old::json) && is_binary_document(*body))
    return fail(Fault::refused,
                "ERR Bad data format: a JSON document in another encoding than text. Copy it with "
                "JSON.GET and JSON.SET");
  rdb::Reader in(*body, feature_level, allowance);
  Value value = read_value(in, in.byte(), rdb::known_version(rdb::version_of(payload)), now_ms);
  if (in.too_large()) {
    return fail(Fault::refused,
                fmt::format("ERR the value is too large for RESTORE (at most {} strings of {} MiB "
                            "each, {} MiB in all): copy it in parts",
                            WorkLimits::restored_strings_max, Limits::value_bytes_max >> 20,
                            WorkLimits::restored_bytes_max >> 20));
  }
  if (!in.require(in.remaining() == 0 && value.elements() > 0))
    return fail(Fault::corrupt, "ERR Bad data format");
  if (value.is(ValueType::hash) && !keeps_expired) value.hash().remove_expired(now_ms, UINT64_MAX);
  return value;
}

Dump::Dump(Value value, int64_t now_ms, uint16_t feature_level, rdb::Target target)
    : value_(std::move(value)),
      feature_level_(feature_level),
      target_(target),
      end_(value_.elements()) {
  switch (value_.type()) {
    case ValueType::string:
      out_.byte(plain_string);
      return;
    case ValueType::paged_string:
      out_.byte(plain_string);
      out_.length(value_.as<PagedString>().size());
      return;
    case ValueType::json:
      begin_document();
      return;
    case ValueType::vector_set:
    case ValueType::bloom_filter:
      out_.byte(of_module);
      out_.length(rdb::module_id_of(value_.type()));
      out_.length(rdb::module_number_mark);
      break;
    case ValueType::list:
      out_.byte(plain_list);
      break;
    case ValueType::set:
      out_.byte(plain_set);
      break;
    case ValueType::sorted_set:
      out_.byte(plain_sorted_set);
      break;
    case ValueType::hash:
      begin_hash(now_ms);
      break;
    case ValueType::stream: {
      const Stream& stream = value_.stream().get();
      const rdb::StreamFormat format = target_.stream_format(stream);
      out_.byte(static_cast<uint8_t>(format));
      if (!target_.file_version()) version_ = rdb::first_version_with(format);
      end_ = stream.entries.blocks().size();
    }
  }
  out_.length(end_ - next_);
  if (by_place_at_ms_) next_ = 0;
}

void Dump::begin_document() {
  out_.byte(target_.has_documents() ? of_module : plain_string);
  if (target_.has_documents()) {
    out_.length(module_id_of_documents);
    out_.length(module_string_mark);
  }
  out_.length(value_.json().root().weight().text_bytes);
}

void Dump::begin_hash(int64_t now_ms) {
  const HashValue& hash = value_.hash();
  next_ = hash.expired(now_ms);
  if (hash.is_listed_by_place() && !predates(feature_level_, Old::cold_collections))
    by_place_at_ms_ = now_ms;
  const int64_t first = hash.deadline_ms(hash.at(next_).field.view());
  if (first == no_deadline || !target_.has_field_deadlines()) return out_.byte(plain_hash);
  first_deadline_ms_ = first;
  if (version() == rdb::version_of_valkey_9) return out_.byte(expiring_hash_of_valkey);
  version_ = rdb::version_of_redis_7_4;
  out_.byte(expiring_hash);
  out_.little_endian(static_cast<uint64_t>(first), 8);
}

void Dump::write_field(const FieldText& field) {
  const bool is_timed = first_deadline_ms_ != 0;
  const bool deadline_follows = is_timed && version() == rdb::version_of_valkey_9;
  const int64_t deadline = is_timed ? value_.hash().deadline_ms(field.field.view()) : no_deadline;
  if (is_timed && !deadline_follows) {
    out_.length(deadline == no_deadline ? 0
                                        : static_cast<uint64_t>(deadline - first_deadline_ms_) + 1);
  }
  out_.string(field.field.view());
  out_.string(field.value.view());
  if (deadline_follows)
    out_.little_endian(deadline == no_deadline ? UINT64_MAX : static_cast<uint64_t>(deadline), 8);
}

// A server that expects the other form of a back length aborts when it reads the stream. The version
// makes all of those refuse the payload instead.
void Dump::write_block(const StreamBlock& block) {
  if (predates(feature_level_, Old::newer_dumps) ||
      target_.back_length() == rdb::BackLength::padded) {
    rdb::write_stream_block(block, rdb::BackLength::padded, out_);
  } else if (rdb::write_stream_block(block, rdb::BackLength::shortest, out_)) {
    version_ = rdb::version_of_redis_8_8;
  }
}

bool Dump::advance_document(uint64_t elements) {
  constexpr uint64_t element_bytes = 64;
  if (next_ == end_) return true;
  std::string piece;
  const bool complete =
      json::print_piece(value_.json().root(), printed_,
                        std::min<uint64_t>(elements, UINT32_MAX) * element_bytes, piece);
  out_.raw(piece);
  if (!complete) return false;
  if (target_.has_documents()) out_.length(module_end_mark);
  next_ = end_;
  return true;
}

bool Dump::advance(uint64_t elements) {
  if (value_.is(ValueType::json)) return advance_document(elements);
  const uint64_t first = next_;
  uint64_t count = std::min(value_.is(ValueType::stream) ? 1 : elements, end_ - first);
  next_ += count;
  const auto write = [&](const ElementText& element) { out_.string(element.view()); };
  switch (value_.type()) {
    case ValueType::string:
      out_.string(value_.string());
      break;
    case ValueType::json:
      break;
    case ValueType::paged_string:
      for (uint64_t page = first; page < next_; ++page)
        out_.raw(value_.as<PagedString>().piece_at(page * PagedString::page_bytes));
      break;
    case ValueType::vector_set:
    case ValueType::bloom_filter:
      value_.fields().visit(first, count, [&](const FieldText& one) {
        for (const ElementText* text : {&one.field, &one.value})
          out_.length(module_string_mark), write(*text);
      });
      if (next_ == end_) out_.length(module_end_mark);
      break;
    case ValueType::list:
      value_.list().visit(first, count, write);
      break;
    case ValueType::set:
      value_.set().visit(first, count, write);
      break;
    case ValueType::sorted_set:
      value_.sorted_set().visit(first, [&](ScoredView element) {
        out_.string(element.member);
        out_.little_endian(std::bit_cast<uint64_t>(element.score), 8);
        return --count > 0;
      });
      break;
    case ValueType::hash:
      if (by_place_at_ms_) {
        value_.hash().visit_by_place(first, count,
                                     [&](const FieldText& field, int64_t deadline_ms) {
                                       if (deadline_ms > *by_place_at_ms_) write_field(field);
                                     });
      } else {
        value_.hash().visit(first, count, [&](const FieldText& field) { write_field(field); });
      }
      break;
    case ValueType::stream: {
      const Stream& stream = value_.stream().get();
      if (count > 0) write_block(*stream.entries.blocks().at(first));
      if (next_ == end_) rdb::write_stream_end(stream, target_.stream_format(stream), out_);
    }
  }
  return next_ == end_;
}

}  // namespace coterie::state
