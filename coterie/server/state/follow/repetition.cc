// See repetition.h.
#include "coterie/server/state/follow/repetition.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <span>
#include <string_view>

#include "coterie/server/state/rdb/rdb.h"
#include "coterie/server/state/rdb_survey.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state::follow {

namespace {

using Options = std::span<const std::string>;

const Value* value_in(const FollowedData& data, const BulkCommand::Key& key) {
  const Record* record = data.keyspace.find(key.db, KeyPlace(key.name), data.now_ms);
  return record != nullptr ? &record->value : nullptr;
}

bool has_option(Options options, std::string_view wanted) {
  return std::ranges::any_of(options, [&](const auto& one) { return same_word(one, wanted); });
}

// The lowest and the highest. The members of a set count as 1.
std::pair<double, double> range_of_scores(const Value* value) {
  if (value == nullptr || !value->is(ValueType::sorted_set)) return {1, 1};
  const SortedSetValue& set = value->sorted_set();
  return {set.at(0).score, set.at(set.size() - 1).score};
}

// Among different scores, a range of names depends on how the set is stored.
bool has_one_score(const Value* value) {
  const auto [lowest, highest] = range_of_scores(value);
  return lowest == highest;
}

// Redis adds the scores in the order of the sets' sizes, and its releases treat infinities differently.
bool combines_alike(const BulkCommand& command) {
  const auto sources = std::span(command.keys).subspan(1);
  const Options options = Options(command.words).subspan(3 + sources.size());
  const auto is_infinite = [](const std::string& word) {
    return std::isinf(parse_double(word).value_or(0));
  };
  if (has_option(options, "COUNT") || std::ranges::any_of(options, is_infinite)) return false;
  std::multiset<uint64_t> sizes;
  for (const BulkCommand::Key& key : sources) {
    const Value* value = value_in(*command.before, key);
    const auto [lowest, highest] = range_of_scores(value);
    if (std::isinf(lowest) || std::isinf(highest)) return false;
    if (value != nullptr) sizes.insert(value->elements());
  }
  // The order of the first two terms makes no difference.
  if (sizes.size() > 1) sizes.erase(sizes.begin());
  return std::ranges::adjacent_find(sizes) == sizes.end() || has_option(options, "MIN") ||
         has_option(options, "MAX");
}

// Such as $.a[3].b, which all servers read alike.
bool is_plain_json_path(std::string_view path) {
  constexpr std::string_view of_names =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789";
  constexpr std::string_view digits = of_names.substr(of_names.size() - 10);
  if (path == ".") return true;
  if (path.starts_with('$')) path.remove_prefix(1);
  while (!path.empty()) {
    const bool is_name = path[0] == '.';
    const size_t end =
        std::min(path.find_first_not_of(is_name ? of_names : digits, 1), path.size());
    if (end == 1 ||
        (is_name ? digits.contains(path[1]) : path[0] != '[' || !path.substr(end).starts_with(']')))
      return false;
    path.remove_prefix(is_name ? end : end + 1);
  }
  return true;
}

bool changes_document_alike(const BulkCommand& command) {
  const std::vector<std::string>& words = command.words;
  if (words.size() < 4 || !is_plain_json_path(words[2])) return false;
  // Servers differ in what they make of an index that lies before the first element.
  return words[0] == "json.strappend" ||
         (!words[3].starts_with('-') &&
          (words[0] == "json.arrinsert" || words[4] == "-1" || !words[4].starts_with('-')));
}

bool is_copied_alike(const Value* value) {
  return value != nullptr && !value->is(ValueType::vector_set) &&
         !(value->is(ValueType::stream) && value->stream().get().producers.in_use());
}

std::vector<std::string> pop_from_one_key(const BulkCommand& command) {
  for (const BulkCommand::Key& key : command.keys) {
    const Value *old = value_in(*command.before, key), *now = value_in(*command.after, key);
    if (old == nullptr || now == nullptr || now->elements() >= old->elements()) continue;
    const ScoredMember lowest = old->sorted_set().at(0);
    return {now->sorted_set().score(lowest.member.view()) ? "ZPOPMAX" : "ZPOPMIN", key.name,
            std::to_string(old->elements() - now->elements())};
  }
  return {};
}

bool has_same_result(const BulkCommand& command, rdb::Target target) {
  const std::string& name = command.words[0];
  const Options args = Options(command.words).subspan(1);
  const auto value_of = [&](size_t i) { return value_in(*command.before, command.keys[i]); };
  if (name == "copy") return is_copied_alike(value_of(0));
  if (name == "zunionstore" || name == "zinterstore") return combines_alike(command);
  if (name == "zremrangebylex") return has_one_score(value_of(0));
  if (name == "zrangestore")
    return !has_option(args.subspan(4), "BYLEX") || has_one_score(value_of(1));
  if (name == "sort")
    return !has_option(args.subspan(1), "BY") && !has_option(args.subspan(1), "GET");
  if (name == "bitop") {
    const Options how = args.first(1);  // the other operations are of later releases
    return has_option(how, "AND") || has_option(how, "OR") || has_option(how, "XOR") ||
           has_option(how, "NOT") || target.file_version() == rdb::version_of_redis_8_6 ||
           target.file_version() == rdb::version_of_redis_8_8;
  }
  return !name.starts_with("json.") || (target.has_documents() && changes_document_alike(command));
}

}  // namespace

std::vector<std::string> repetition_of(const BulkCommand& command, rdb::Target target) {
  const std::string& name = command.words[0];
  if (name == "flushdb") return {"FLUSHDB", "ASYNC"};
  if (name == "flushall") return {"FLUSHALL", "ASYNC"};
  for (const BulkCommand::Key& key : command.keys) {
    const Value* value = value_in(*command.before, key);
    if (value != nullptr && !is_exported(value->type(), target)) return {};
  }
  if (name.ends_with("zmpop")) return pop_from_one_key(command);
  if (!has_same_result(command, target)) return {};
  std::vector<std::string> words = command.words;
  for (char& c : words[0]) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return words;
}

}  // namespace coterie::state::follow
