// Any lines as the arguments of a command of search, on a few documents.
#include <string>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/server/state/search/query/answer.h"

namespace coterie::state::search {

namespace {

std::vector<std::string_view> split_at(char separator, std::string_view text) {
  std::vector<std::string_view> words;
  for (size_t begin = 0; begin <= text.size(); begin += words.back().size() + 1)
    words.push_back(text.substr(begin, text.find(separator, begin) - begin));
  return words;
}

Keyspace keys_for(const SharedSchema& schema) {
  Keyspace keys;
  keys.set_indexes({{schema}});
  for (const char* fields : {"t red,Blue w running-dogs n 1 g 10,50 v aaaabbbb",
                             "t  w the-dog-runs n -inf v ccccbbbb", "n many", "w Ünï"}) {
    Value hash(ValueType::hash);
    const auto words = split_at(' ', fields);
    for (size_t i = 0; i < words.size(); i += 2) hash.hash().set(words[i], words[i + 1]);
    keys.put(0, KeyPlace(fields), std::move(hash), Revision(1), no_deadline);
  }
  return keys;
}

std::string answer_on(const Keyspace& keys, const SearchRequest& request, int64_t slice) {
  constexpr uint64_t bytes_max = 1u << 20;
  Scan scan(request, {keys, keys.indexes()[0], nullptr, 0, bytes_max});
  Result<bool> is_done = false;
  for (int64_t work = 0; is_done == false;) is_done = scan.advance(work = slice, false);
  if (!is_done) return is_done.error().message;
  Answer answer(request, {scan.take()}, bytes_max);
  ReplyBuilder reply;
  is_done = false;
  for (int64_t work = 0; is_done == false;) is_done = answer.advance(work = slice, reply);
  return is_done ? std::string(reply.view()) : is_done.error().message;
}

}  // namespace

// The index, read in small slices, must give the same answer as examining every key.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const SharedSchema schema =
      *Schema::parse(split_at(' ',
                              "i SCHEMA t TAG INDEXEMPTY w TEXT n NUMERIC INDEXMISSING g GEO v "
                              "VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE"));
  static const Keyspace unindexed = keys_for(schema);
  static Keyspace indexed = unindexed;
  if (indexed.has_backlog()) indexed.index_some();
  const auto words = split_at('\n', {reinterpret_cast<const char*>(data), size});
  if (const auto other = Schema::parse(words)) keys_for(*other).index_some();
  for (const auto kind :
       {SearchRequest::Kind::search, SearchRequest::Kind::aggregate, SearchRequest::Kind::hybrid}) {
    const auto request = SearchRequest::parse(kind, schema, words, {});
    COTERIE_ASSERT(!request ||
                   answer_on(indexed, *request, 1) == answer_on(unindexed, *request, INT64_MAX));
  }
  return 0;
}

}  // namespace coterie::state::search
