// See info.h.
#include "coterie/server/state/search/query/info.h"

#include <string>
#include <utility>
#include <vector>

#include "coterie/server/state/text/replies.h"

namespace coterie::state::search {

namespace {

// In RESP2 the flags follow the pairs, and in RESP3 they are an array.
void write_attribute(const Field& field, bool is_resp3, ReplyBuilder& reply) {
  std::vector<std::pair<std::string_view, std::string>> texts{
      {"identifier", field.identifier},
      {"attribute", field.name},
      {"type", std::string(field_type_names[static_cast<size_t>(field.type)])}};
  std::vector<std::pair<std::string_view, uint64_t>> numbers;
  if (field.type == FieldType::text)
    texts.emplace_back("WEIGHT", Datum::of(field.weight).printed());
  if (field.type == FieldType::tag) texts.emplace_back("SEPARATOR", field.separator);
  if (field.type == FieldType::vector) {
    texts.emplace_back("algorithm", field.algorithm);
    texts.emplace_back("data_type", number_type_names[static_cast<size_t>(field.number_type)]);
    texts.emplace_back("distance_metric", metric_names[static_cast<size_t>(field.metric)]);
    numbers.emplace_back("dim", field.dimensions);
    if (field.algorithm == "HNSW")
      numbers.insert(numbers.end(),
                     {{"M", field.links}, {"ef_construction", field.construction_width}});
  }
  std::vector<std::string_view> flags;
  for (const auto& [is_set, name] : {std::pair(field.is_case_sensitive, "CASESENSITIVE"),
                                     {field.is_sortable, "SORTABLE"},
                                     {field.is_unnormalized, "UNF"},
                                     {!field.stems, "NOSTEM"},
                                     {!field.is_indexed, "NOINDEX"},
                                     {field.has_suffix_trie, "WITHSUFFIXTRIE"},
                                     {field.indexes_empty, "INDEXEMPTY"},
                                     {field.indexes_missing, "INDEXMISSING"}}) {
    if (is_set) flags.emplace_back(name);
  }
  const size_t pairs = texts.size() + numbers.size();
  is_resp3 ? reply.map(pairs + 1) : reply.array(2 * pairs + flags.size());
  for (const auto& [name, text] : texts) reply.simple(name), reply.bulk(text);
  for (const auto& [name, number] : numbers)
    reply.simple(name), reply.integer(static_cast<int64_t>(number));
  if (is_resp3) reply.simple("flags"), reply.array(flags.size());
  for (const std::string_view flag : flags) reply.simple(flag);
}

void write_definition(const Schema& schema, ReplyBuilder& reply) {
  reply.simple("index_name"), reply.bulk(schema.name());
  reply.simple("index_options"), reply.array(schema.idle_options.size());
  for (const std::string_view option : schema.idle_options) reply.simple(option);
  reply.simple("index_definition"), reply.map(3);
  reply.simple("key_type"), reply.simple(schema.is_json ? "JSON" : "HASH");
  reply.simple("prefixes"), reply.array(schema.prefixes.size());
  for (const std::string& prefix : schema.prefixes) reply.bulk(prefix);
  reply.simple("default_score"), reply.real(schema.score);
  reply.simple("attributes"), reply.array(schema.fields.size());
  for (const Field& field : schema.fields) {
    ReplyBuilder resp2, resp3;
    write_attribute(field, false, resp2);
    write_attribute(field, true, resp3);
    reply_by_protocol(reply, resp2, resp3);
  }
}

uint64_t keys_in(const Keyspace& keys, const Backlog& backlog) {
  uint64_t count = 0;
  for (uint16_t slot = 0; slot < slots && !backlog.empty(); slot = keys.next_used_slot(0, slot))
    count += (*backlog.slots)[slot] ? keys.slot_size(0, slot) : 0;
  return count;
}

}  // namespace

uint64_t keys_waiting(const Keyspace& keys, const Index& index) {
  return std::max(keys_in(keys, index.backlog), keys_in(keys, index.widening.backlog));
}

Findings figures_of(const Keyspace& keys, const Index& index) {
  const Postings::Totals& totals = index.postings.totals();
  const auto& dictionary = index.postings.dictionary().terms();
  const auto terms_before = [&](Space space) {
    return dictionary.rank_of(std::string_view(term_of(space, 0, {})));
  };
  Row row;
  for (const auto& [name, count] :
       {std::pair("num_docs", totals.documents),
        {"max_doc_id", totals.documents},
        {"num_terms", dictionary.size() - terms_before(Space::word)},
        {"num_records", totals.words},
        {"hash_indexing_failures", totals.failures},
        {"bytes", totals.bytes + index.postings.shared_bytes(*index.schema)},
        {"passes", uint64_t{index.widening.added > 0 ? 1u : 0u}},
        {"given up", uint64_t{index.build == Index::Build::failed ? 1u : 0u}},
        {"waiting", keys_waiting(keys, index)},
        {"keys", keys.records(0)}})
    row.set(name, Datum::of(static_cast<double>(count)));
  if (totals.failures > 0) {
    row.key = dictionary.at(terms_before(Space::failure))->name.view().substr(space_bytes);
    row.set("failure", Datum::of(index.postings.find(row.key)->failure()));
  }
  return {.rows = {row}};
}

void write_info(const Schema& schema, std::span<const Findings> figures, ReplyBuilder& reply) {
  Row sums;
  const Row* failed = nullptr;
  const auto sum = [&](std::string_view name) { return sums[name].number().value_or(0); };
  for (const Findings& of_group : figures) {
    for (const Row& row : of_group.rows) {
      for (const Cell& cell : row.cells)
        sums.set(cell.name, Datum::of(sum(cell.name) + cell.value.number().value_or(0)));
      if (!row["failure"].is_null() && (failed == nullptr || row.key < failed->key)) failed = &row;
    }
  }
  sums.set("indexing", Datum::of(std::min(sum("waiting") + sum("passes"), 1.0)));
  sums.set("indexing failures", sums["hash_indexing_failures"]);
  const auto write_sums = [&](std::initializer_list<std::string_view> names) {
    for (const std::string_view name : names)
      reply.simple(name), reply.integer(static_cast<int64_t>(sum(name)));
  };
  reply.map(schema.stop_words ? 27 : 26);
  write_definition(schema, reply);
  write_sums({"num_docs", "max_doc_id", "num_terms", "num_records", "inverted_sz_mb",
              "vector_index_sz_mb", "total_inverted_index_blocks", "offset_vectors_sz_mb",
              "doc_table_size_mb", "sortable_values_size_mb", "key_table_size_mb",
              "records_per_doc_avg", "bytes_per_record_avg", "offsets_per_term_avg",
              "offset_bits_per_record_avg", "hash_indexing_failures", "indexing"});
  const bool is_given_up = sum("given up") > 0;
  reply.simple("percent_indexed"),
      reply.real(is_given_up ? 0 : 1 - sum("waiting") / std::max(sum("keys"), 1.0));
  reply.simple("gc_stats"), reply.map(0);
  reply.simple("cursor_stats"), reply.map(0);
  if (schema.stop_words) {
    reply.simple("stopwords_list"), reply.array(schema.stop_words->size());
    for (const std::string& word : *schema.stop_words) reply.bulk(word);
  }
  reply.simple("total_index_memory_sz_mb"), reply.real(sum("bytes") / (1 << 20));
  reply.simple("Index Errors"), reply.map(is_given_up ? 4 : 3);
  write_sums({"indexing failures"});
  reply.simple("last indexing error"),
      reply.bulk(failed != nullptr ? (*failed)["failure"].text : "N/A");
  reply.simple("last indexing error key"), reply.bulk(failed != nullptr ? failed->key : "N/A");
  if (is_given_up) reply.simple("background indexing status"), reply.bulk("OOM failure");
}

}  // namespace coterie::state::search
