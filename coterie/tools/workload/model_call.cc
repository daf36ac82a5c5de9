// See model_call.h.
#include "coterie/tools/workload/model_call.h"

#include <algorithm>
#include <bit>
#include <cctype>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <ranges>

#include <fmt/format.h>

#include "coterie/base/digest.h"

namespace coterie::workload::model {

namespace {

Reply of_kind(Reply::Kind kind, std::string value = {}, Replies elements = {}) {
  return {kind, 0, std::move(value), std::move(elements)};
}

// Rows of `width` elements, ordered by the first of each.
Replies sorted(const Replies& elements, size_t width) {
  std::vector<size_t> rows;
  for (size_t i = 0; i + width <= elements.size(); i += width) rows.push_back(i);
  std::ranges::sort(rows, [&](size_t a, size_t b) { return elements[a].text < elements[b].text; });
  Replies result;
  for (const size_t row : rows) {
    for (size_t i = 0; i < width; ++i) result.push_back(elements[row + i]);
  }
  return result;
}

// Of what WATCH and a client's cache depend on; the groups of a stream are not part of that. Long
// lists and streams are told apart by their length and their ends.
uint64_t fingerprint(const Item* item) {
  constexpr size_t list_ends = 16;
  if (item == nullptr) return 0;
  Digest digest;
  digest.add(static_cast<uint64_t>(item->type));
  digest.add(static_cast<uint64_t>(item->deadline_ms));
  digest.add(item->text);
  const size_t length = item->list.size();
  digest.add(length + item->stream.entries.size());
  for (size_t i = 0; i < std::min(length, list_ends); ++i) {
    digest.add(item->list[i]);
    digest.add(item->list[length - 1 - i]);
  }
  for (const auto& [name, field] : item->hash) {
    digest.add(name);
    digest.add(field.value);
    digest.add(static_cast<uint64_t>(field.deadline_ms));
  }
  for (const std::string& member : item->set) digest.add(member);
  for (const auto& [member, score] : item->scores) {
    digest.add(member);
    digest.add(std::bit_cast<uint64_t>(score + 0.0));  // without the sign of a zero
  }
  if (!item->stream.entries.empty()) {
    digest.add(item->stream.entries.rbegin()->first.first);
    digest.add(item->stream.entries.rbegin()->first.second);
  }
  return digest.value();
}

bool is_empty_collection(const Item& item) {
  return item.type != Type::string && item.type != Type::stream &&
         item.type != Type::bloom_filter && item.text.empty() && item.list.empty() &&
         item.hash.empty() && item.set.empty() && item.scores.empty();
}

}  // namespace

Reply null() { return {}; }
Reply ok() { return simple("OK"); }
Reply simple(std::string value) { return of_kind(Reply::Kind::simple, std::move(value)); }
Reply text(std::string value) { return of_kind(Reply::Kind::bulk, std::move(value)); }
Reply array(Replies elements) { return of_kind(Reply::Kind::array, {}, std::move(elements)); }
Reply in_any_order(Reply all) { return of_kind(Reply::Kind::set, {}, std::move(all.elements)); }
Reply pairs_in_any_order(Reply all) {
  return of_kind(Reply::Kind::map, {}, std::move(all.elements));
}

Reply real(double value, double tolerance) {
  Reply reply = of_kind(Reply::Kind::real, fmt::format("{}", value));
  reply.integer = std::bit_cast<int64_t>(tolerance);
  return reply;
}

Reply texts(const Words& words) {
  return array(words | std::views::transform(text) | std::ranges::to<Replies>());
}

bool matches(const Reply& expected, const Reply& reply) {
  using Kind = Reply::Kind;
  if (expected.kind == Kind::real) {
    const auto wanted = to_real(expected.text), given = to_real(reply.text);
    return wanted && given &&
           (*wanted == *given ||
            std::abs(*wanted - *given) <= std::bit_cast<double>(expected.integer));
  }
  if (expected.kind != Kind::array && expected.kind != Kind::set && expected.kind != Kind::map)
    return expected == reply;
  if (reply.kind != Kind::array || reply.elements.size() != expected.elements.size()) return false;
  if (expected.kind == Kind::array)
    return std::ranges::equal(expected.elements, reply.elements, matches);
  const size_t width = expected.kind == Kind::map ? 2 : 1;
  return std::ranges::equal(sorted(expected.elements, width), sorted(reply.elements, width),
                            matches);
}

const Reply& element(const Reply& reply, size_t index) {
  static const Reply none;
  return index < reply.elements.size() ? reply.elements[index] : none;
}

const Reply& field_of(const Reply& reply, std::string_view name) {
  size_t at = 0;
  while (at < reply.elements.size() && reply.elements[at].text != name) at += 2;
  return element(reply, at + 1);
}

std::optional<int64_t> to_integer(const std::string& word) {
  int64_t value = 0;
  std::from_chars(word.data(), word.data() + word.size(), value);
  return std::to_string(value) == word ? std::optional(value) : std::nullopt;
}

std::optional<double> to_real(const std::string& word) {
  if (word.empty() || word.find_first_not_of("0123456789+-.einf") != std::string::npos) return {};
  char* end = nullptr;
  const double value = std::strtod(word.c_str(), &end);
  return *end == '\0' ? std::optional(value) : std::nullopt;
}

std::optional<Id> to_id(const std::string& word, uint64_t missing_sequence) {
  Id id{0, missing_sequence};
  const char* const end = word.data() + word.size();
  auto read = std::from_chars(word.data(), end, id.first);
  if (read.ec == std::errc() && read.ptr != end && *read.ptr == '-')
    read = std::from_chars(read.ptr + 1, end, id.second);
  return read.ec == std::errc() && read.ptr == end ? std::optional(id) : std::nullopt;
}

std::pair<size_t, size_t> span_of(int64_t start, int64_t stop, size_t size) {
  const auto length = static_cast<int64_t>(size);
  start = std::max<int64_t>(start < 0 ? start + length : start, 0);
  stop = std::min(stop < 0 ? stop + length : stop, length - 1);
  if (start > stop) return {0, 0};
  return {static_cast<size_t>(start), static_cast<size_t>(stop + 1)};
}

bool glob(std::string_view pattern, std::string_view name) {
  if (pattern.empty()) return name.empty();
  if (pattern == "*") return true;
  if (pattern[0] == '*') {
    for (size_t skipped = 0; skipped <= name.size(); ++skipped) {
      if (glob(pattern.substr(1), name.substr(skipped))) return true;
    }
    return false;
  }
  return !name.empty() && (pattern[0] == '?' || pattern[0] == name[0]) &&
         glob(pattern.substr(1), name.substr(1));
}

const std::string& Call::word() {
  static const std::string none;
  if (left() > 0) return command.args[at_++];
  abstain();
  return none;
}

Words Call::words(size_t count) {
  if (count > left()) abstain();
  Words taken;
  while (taken.size() < count && left() > 0) taken.push_back(word());
  return taken;
}

int64_t Call::number() {
  const auto value = to_integer(word());
  constexpr int64_t most = int64_t{1} << 50;  // so that rules need not think of overflow
  if (value && *value > -most && *value < most) return *value;
  abstain();
  return 0;
}

int64_t Call::count() {
  const int64_t value = number();
  if (value < 0) abstain();
  return std::max<int64_t>(value, 0);
}

double Call::score() {
  const auto value = to_real(word());
  if (!value) abstain();
  return value.value_or(0);
}

bool Call::option(std::string_view keyword) {
  const auto same = [](char a, char b) { return std::toupper(static_cast<unsigned char>(a)) == b; };
  if (left() == 0 || !std::ranges::equal(command.args[at_], keyword, same)) return false;
  ++at_;
  return true;
}

std::set<std::string_view> Call::options(std::initializer_list<std::string_view> keywords) {
  std::set<std::string_view> taken;
  for (size_t round = 0; round < keywords.size(); ++round) {
    for (const std::string_view keyword : keywords) {
      if (option(keyword)) taken.insert(keyword);
    }
  }
  return taken;
}

std::optional<int64_t> Call::deadline_option() {
  for (const std::string_view keyword : {"EX", "PX", "EXAT", "PXAT"}) {
    if (!option(keyword)) continue;
    const int64_t amount = number();
    if (amount <= 0) abstain();
    return amount * (keyword[0] == 'E' ? 1'000 : 1) + (keyword.size() == 2 ? now_ms : 0);
  }
  return {};
}

const Item* Call::find(const Key& key) const {
  const auto found = data.keys[key.first].find(key.second);
  return found == data.keys[key.first].end() ? nullptr : found->second.get();
}

const Item& Call::read(const std::string& key, Type type) {
  static const Item none;
  const Item* item = find(key);
  if (item != nullptr && item->type != type) refuse();
  return item != nullptr && item->type == type ? *item : none;
}

Item& Call::write(const std::string& key, Type type) {
  touch({command.db, key});
  std::shared_ptr<Item>& item = data.keys[command.db][key];
  if (item == nullptr) item = std::make_shared<Item>(Item{.type = type});
  if (item->type != type) {
    refuse();
    return scratch_;
  }
  if (item.use_count() > 1) item = std::make_shared<Item>(*item);
  return *item;
}

void Call::put(const Key& key, std::optional<Item> item) {
  touch(key);
  if (item) {
    data.keys[key.first][key.second] = std::make_shared<Item>(*std::move(item));
  } else {
    data.keys[key.first].erase(key.second);
  }
}

void Call::touch(const Key& key) {
  if (!touched_.contains(key)) touched_[key] = fingerprint(find(key));
}

Reply Call::refuse() {
  refused_ = true;
  return {};
}

Reply Call::abstain() {
  abstained_ = true;
  return {};
}

Reply Call::accept_if(bool right, std::string_view wanted) const {
  return right && !reply.is_error() ? reply : text(fmt::format("<{}>", wanted));
}

void Call::finish(Change::Cause cause) {
  for (const auto& [key, before] : std::exchange(touched_, {})) {
    const auto found = data.keys[key.first].find(key.second);
    if (found != data.keys[key.first].end()) {
      Item& item = *found->second;
      std::erase_if(item.hash, [&](const auto& one) { return one.second.deadline_ms <= now_ms; });
      if (item.deadline_ms <= now_ms || is_empty_collection(item))
        data.keys[key.first].erase(found);
    }
    if (fingerprint(find(key)) != before) data.changes.push_back({key, cause, command.name});
  }
}

void add_rules(Rules& rules, std::string_view names, Reply (*rule)(Call&)) {
  for (const auto name : std::views::split(names, ' '))
    rules[std::string(std::string_view(name))] = rule;
}

}  // namespace coterie::workload::model
