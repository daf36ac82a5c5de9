// See vector_sets.h.
#include "coterie/server/state/commands/search/vector_sets.h"

#include <algorithm>
#include <cfloat>
#include <cmath>

#include <fmt/format.h>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/search/limits.h"

namespace coterie::state::search {

namespace {

constexpr std::string_view quantization_names[] = {"f32", "int8", "bin"};

void set_vector_element(Execution& x, std::string_view name, std::string_view bytes) {
  Edit edit = x.edit_or_create(x.arg(0), ValueType::vector_set);
  edit.change().set_field(name, bytes);
  edit.notify(x.command().name);
}

Result<void> check_attributes(std::string_view text) {
  if (text.size() <= limits::document_bytes) return {};
  return refusal(fmt::format("ERR the attributes of an element have at most {} bytes",
                             limits::document_bytes));
}

Result<void> vadd(Execution& x) {
  Arguments in(x.args().subspan(1));
  const Vector vector = take_vector(in);
  const std::string_view name = in.word("the element");
  Quantization quantization = Quantization::bytes;
  std::optional<std::string_view> attributes;
  while (!in.at_end()) {
    const auto* chosen = std::ranges::find_if(quantization_options,
                                              [&](std::string_view one) { return in.option(one); });
    if (chosen != std::end(quantization_options)) {
      quantization = static_cast<Quantization>(chosen - quantization_options);
    } else if (in.option("SETATTR")) {
      in.check(check_attributes(attributes.emplace(in.word("SETATTR"))));
    } else if (in.option("EF") || in.option("M")) {
      in.number("EF or M", 1, UINT32_MAX);  // there is no graph
    } else if (!in.option("CAS")) {
      in.refuse_option();
    }
  }
  COTERIE_CHECK(in.outcome());
  COTERIE_TRY(set, find_vector_set(x));
  if (set->size() > 0 && VectorElement(set->at(0).value.view()).quantization != quantization)
    return refusal("ERR asked quantization mismatch with existing vector set");
  COTERIE_CHECK(check_dimensions(*set, vector));
  const auto old = set->find(name, 0);
  x.reply().boolean(!old);
  set_vector_element(
      x, name,
      VectorElement::encode(vector, quantization,
                            attributes.value_or(old ? VectorElement(old->view()).attributes : "")));
  return {};
}

Result<std::optional<ElementText>> find_vector_element(const Execution& x) {
  COTERIE_TRY(set, find_vector_set(x));
  return set->find(x.arg(1), 0);
}

Result<void> vrem(Execution& x) {
  COTERIE_TRY(element, find_vector_element(x));
  x.reply().boolean(element.has_value());
  if (!element) return {};
  Edit edit = x.edit(x.arg(0));
  edit.change().erase_field(x.arg(1));
  edit.notify(x.command().name);
  return {};
}

Result<void> vsetattr(Execution& x) {
  COTERIE_CHECK(check_attributes(x.arg(2)));
  COTERIE_TRY(element, find_vector_element(x));
  x.reply().boolean(element.has_value());
  if (!element) return {};
  const size_t kept = element->size() - VectorElement(element->view()).attributes.size();
  set_vector_element(x, x.arg(1), std::string(element->view().substr(0, kept)).append(x.arg(2)));
  return {};
}

Result<void> vgetattr(Execution& x) {
  COTERIE_TRY(element, find_vector_element(x));
  const std::string_view attributes = element ? VectorElement(element->view()).attributes : "";
  attributes.empty() ? x.reply().null() : x.reply().bulk(attributes);
  return {};
}

Result<void> vismember(Execution& x) {
  COTERIE_TRY(element, find_vector_element(x));
  x.reply().boolean(element.has_value());
  return {};
}

// One level without links, since there is no graph.
Result<void> vlinks(Execution& x) {
  COTERIE_TRY(element, find_vector_element(x));
  element ? x.reply().raw("*1\r\n*0\r\n") : x.reply().null();
  return {};
}

// As Redis keeps it: at the length 1, followed by the factors that bring it back.
void write_raw_vector(const VectorElement& element, ReplyBuilder& reply) {
  using enum Quantization;
  Vector vector = element.vector();
  const double length = length_of(vector);
  std::string bits((vector.size() + 63) / 64 * 8, '\0');
  double largest = 0;
  for (size_t i = 0; i < vector.size() && length > 0; ++i) {
    largest = std::max(largest, std::abs(vector[i] /= length));
    if (vector[i] > 0) bits[i / 8] = static_cast<char>(bits[i / 8] | 1 << i % 8);
  }
  reply.array(element.quantization == bytes ? 4 : 3);
  reply.simple(quantization_names[static_cast<size_t>(element.quantization)]);
  reply.bulk(element.quantization == signs  ? bits
             : element.quantization == none ? encode_vector(vector, NumberType::float32)
                                            : sketch_of(vector).substr(sketch_bytes(0)));
  reply.real(length);
  if (element.quantization == bytes) reply.real(largest);
}

Result<void> vemb(Execution& x) {
  Arguments in(x.args().subspan(2));
  const bool is_raw = in.option("RAW");
  if (!in.at_end()) in.refuse_option();
  COTERIE_CHECK(in.outcome());
  COTERIE_TRY(found, find_vector_element(x));
  if (!found) return x.reply().null(), Result<void>();
  const VectorElement element(found->view());
  if (is_raw) return write_raw_vector(element, x.reply()), Result<void>();
  x.reply().array(element.dimensions);
  for (const double number : element.vector())
    x.reply().real(static_cast<float>(std::clamp<double>(number, -FLT_MAX, FLT_MAX)));
  return {};
}

Result<void> vcard(Execution& x) {
  COTERIE_TRY(set, find_vector_set(x));
  x.reply().integer(static_cast<int64_t>(set->size()));
  return {};
}

Result<void> vdim(Execution& x) {
  COTERIE_TRY(set, find_vector_set(x));
  if (set->size() == 0) return refusal("ERR key does not exist");
  x.reply().integer(static_cast<int64_t>(VectorElement(set->at(0).value.view()).dimensions));
  return {};
}

Result<void> vinfo(Execution& x) {
  COTERIE_TRY(value, find_vector_value(x));
  const HashValue* set = &value->fields();
  if (set->size() == 0) return x.reply().null_array(), Result<void>();
  const uint64_t with_attributes = value->as<VectorSetValue>().with_attributes();
  if (x.predates(Old::ordered_vector_sets)) x.note_work(8 * set->size());
  const VectorElement first(set->at(0).value.view());
  const std::pair<std::string_view, uint64_t> figures[] = {{"hnsw-m", 16},
                                                           {"vector-dim", first.dimensions},
                                                           {"projection-input-dim", 0},
                                                           {"size", set->size()},
                                                           {"max-level", 0},
                                                           {"attributes-count", with_attributes},
                                                           {"vset-uid", 0},
                                                           {"hnsw-max-node-uid", set->size()}};
  x.reply().map(1 + std::size(figures));
  x.reply().simple("quant-type"),
      x.reply().simple(quantization_names[static_cast<size_t>(first.quantization)]);
  for (const auto& [name, figure] : figures)
    x.reply().simple(name), x.reply().integer(static_cast<int64_t>(figure));
  return {};
}

void vrandmember(Execution& x) {
  const auto options = parse_pick_options(x, {});
  const auto record = options ? find_typed(x, x.arg(0), ValueType::vector_set) : std::nullopt;
  if (!record) return;
  reply_picked(x, *record, *options,
               [](const Value& value, uint64_t rank, bool, ReplyBuilder& reply) {
                 reply.bulk(value.fields().at(rank).field.view());
               });
}

constexpr CommandDefinition of_vector_set(CommandDefinition command) {
  command.family = Family::vector_set;
  return of_one_key(command);
}

constexpr uint32_t reads_many = flag_readonly | flag_large_reply;
constexpr CommandDefinition vector_set_definitions[] = {
    of_vector_set({.number = 1540,
                   .name = "vadd",
                   .arity = -5,
                   .flags = flag_write | flag_denyoom,
                   .summary = "Adds an element with its vector, or replaces the vector.",
                   .arguments = "key FP32 vector | VALUES count number ... element [NOQUANT | Q8 | "
                                "BIN] [SETATTR json]",
                   .run = handler<vadd>}),
    of_vector_set({.number = 1541,
                   .name = "vrem",
                   .arity = 3,
                   .flags = flag_write,
                   .summary = "Removes an element.",
                   .arguments = "key element",
                   .run = handler<vrem>}),
    of_vector_set({.number = 1542,
                   .name = "vsetattr",
                   .arity = 4,
                   .flags = flag_write | flag_denyoom,
                   .summary = "Sets the attributes of an element.",
                   .arguments = "key element json",
                   .run = handler<vsetattr>}),
    of_vector_set({.number = 1543,
                   .name = "vsim",
                   .arity = -4,
                   .flags = reads_many,
                   .summary = "The elements that are most similar to a vector.",
                   .arguments =
                       "key ELE element | FP32 vector | VALUES count number ... [WITHSCORES] "
                       "[WITHATTRIBS] [COUNT count] [EPSILON distance] [FILTER expression]",
                   .run = handler<vsim>}),
    of_vector_set({.number = 1544,
                   .name = "vemb",
                   .arity = -3,
                   .flags = flag_readonly,
                   .summary = "The vector of an element.",
                   .arguments = "key element [RAW]",
                   .run = handler<vemb>}),
    of_vector_set({.number = 1545,
                   .name = "vgetattr",
                   .arity = 3,
                   .flags = flag_readonly,
                   .summary = "The attributes of an element.",
                   .arguments = "key element",
                   .run = handler<vgetattr>}),
    of_vector_set({.number = 1546,
                   .name = "vismember",
                   .arity = 3,
                   .flags = flag_readonly,
                   .summary = "Whether the set has an element.",
                   .arguments = "key element",
                   .run = handler<vismember>}),
    of_vector_set({.number = 1547,
                   .name = "vlinks",
                   .arity = -3,
                   .flags = flag_readonly,
                   .summary = "An empty list, since there is no graph.",
                   .arguments = "key element [WITHSCORES]",
                   .run = handler<vlinks>}),
    of_vector_set({.number = 1548,
                   .name = "vcard",
                   .arity = 2,
                   .flags = flag_readonly,
                   .summary = "The number of elements.",
                   .arguments = "key",
                   .run = handler<vcard>}),
    of_vector_set({.number = 1549,
                   .name = "vdim",
                   .arity = 2,
                   .flags = flag_readonly,
                   .summary = "The number of dimensions.",
                   .arguments = "key",
                   .run = handler<vdim>}),
    of_vector_set({.number = 1550,
                   .name = "vinfo",
                   .arity = 2,
                   .flags = flag_readonly,
                   .summary = "The quantization and the size of a set.",
                   .arguments = "key",
                   .run = handler<vinfo>}),
    of_vector_set({.number = 1551,
                   .name = "vrandmember",
                   .arity = -2,
                   .flags = reads_many,
                   .summary = "Elements at random.",
                   .arguments = "key [count]",
                   .run = vrandmember}),
    of_vector_set({.number = 1552,
                   .name = "vrange",
                   .arity = -4,
                   .flags = reads_many,
                   .summary = "The elements between two names, in order.",
                   .arguments = "key start end [count]",
                   .run = handler<vrange>}),
};

}  // namespace

std::span<const CommandDefinition> vector_set_commands() { return vector_set_definitions; }

Result<const Value*> find_vector_value(const Execution& x) {
  static const Value empty(ValueType::vector_set);
  const Record* record = x.find(x.arg(0));
  if (record != nullptr && !record->value.is(ValueType::vector_set))
    return refusal(std::string(errors::wrong_type));
  return record != nullptr ? &record->value : &empty;
}

Result<const HashValue*> find_vector_set(const Execution& x) {
  COTERIE_TRY(value, find_vector_value(x));
  return &value->fields();
}

Vector take_vector(Arguments& in) {
  constexpr std::string_view forms[] = {"FP32", "VALUES"};
  std::string encoded;
  const bool is_binary = in.choice("the option", forms) == 0;
  for (uint64_t left = is_binary ? 0 : in.number("VALUES", 1, limits::dimensions); left > 0; --left)
    encoded += encode_vector({in.real("VALUES", -FLT_MAX, FLT_MAX)}, NumberType::float32);
  const std::string_view bytes = is_binary ? in.word("FP32") : encoded;
  const bool fits =
      !bytes.empty() && bytes.size() % 4 == 0 && bytes.size() / 4 <= limits::dimensions;
  if (auto vector = fits ? decode_vector(bytes, NumberType::float32) : std::nullopt)
    return *std::move(vector);
  in.refuse(
      fmt::format("ERR invalid vector specification: it has 1 to {} finite numbers of four bytes",
                  limits::dimensions));
  return {};
}

Result<void> check_dimensions(const HashValue& set, const Vector& vector) {
  const size_t dimensions =
      set.size() > 0 ? VectorElement(set.at(0).value.view()).dimensions : vector.size();
  if (dimensions == vector.size()) return {};
  return refusal(fmt::format("ERR Vector dimension mismatch - got {} but set has {}", vector.size(),
                             dimensions));
}

}  // namespace coterie::state::search
