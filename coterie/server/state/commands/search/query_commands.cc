// The commands that read an index: on one state, and gathered from the groups of a sharded cluster.
#include <algorithm>
#include <utility>

#include "coterie/base/codec.h"
#include "coterie/server/state/commands/search/search_commands.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/search_copies.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/search/query/answer.h"
#include "coterie/server/state/search/query/info.h"

namespace coterie::state::search {

// The wire form is format.
struct PartQuestion {
  uint8_t kind = 0;
  std::vector<std::string> definition = {};  // empty: nothing is asked
  std::vector<std::string> args = {};
  Statistics statistics = {};
  uint64_t search = 0;     // 0: the answer cannot be put off
  bool is_strict = false;  // so that all groups read the query alike while the level rises
  uint64_t dialect_above_first = 0, timeout_ms = 0;  // the defaults, likewise
  bool is_exact = false;                             // like `is_strict`
  bool omits_misfits = false;
  uint64_t bytes_max = 0;  // 0: the working memory

  static constexpr size_t wire_fields_min = 5;
};

namespace {

// In the order of SearchRequest::Kind.
constexpr uint16_t query_numbers[] = {1510, 1511, 1512, 1514, 1515};
constexpr uint64_t script_steps_a_unit = 16, steps_of_part = 200;

SearchRequest::Rules query_rules(const StateData& state) {
  return {state.predates(Old::strict_queries),
          static_cast<uint64_t>(state.settings.search_default_dialect),
          static_cast<uint64_t>(state.settings.search_timeout), state.has(Feature::exact_search),
          state.settings.search_omit_unindexable != 0};
}

Result<SearchRequest> parse_request(const Keyspace& keys, const CommandDefinition& command,
                                    uint8_t db, Words args, const SearchRequest::Rules& rules) {
  COTERIE_CHECK(check_database(db));
  const auto kind = static_cast<SearchRequest::Kind>(
      std::ranges::find(query_numbers, command.number) - query_numbers);
  if (const auto index = keys.find_index(args[0]))
    return SearchRequest::parse(kind, index->schema, args.subspan(1), rules);
  return refusal(kind == SearchRequest::Kind::info ? "Unknown index name"
                                                   : "ERR no such index " + shown(args[0]));
}

Scan::Setting setting_of(const Execution& x, const SearchRequest& request) {
  return {x.keyspace(), x.keyspace().index_with(request.schema), x.state().stored_values,
          x.now_ms(), working_bytes(x.state())};
}

class SearchReply final : public LargeReply {
 public:
  // With `setting.of_all`, the reply is this group's findings.
  SearchReply(Execution& x, SearchRequest request, Scan::Setting setting)
      : at_once_(x.context().large == nullptr ? &x : nullptr),
        request_(std::move(request)),
        bytes_max_(working_bytes(x.state())),
        is_part_(setting.of_all.has_value()),
        scan_(request_, std::move(setting)),
        estimate_(scan_.estimate()) {}

  Cost cost() const override { return {estimate_, 0}; }
  uint64_t timeout_ms() const override { return request_.timeout_ms; }
  bool is_waiting() override { return scan_.is_waiting(); }
  bool write(uint64_t elements, ReplyBuilder& reply) override {
    constexpr uint64_t work_of_failure = 100'000;  // how far it has got may differ between replicas
    const auto given = static_cast<int64_t>(std::min<uint64_t>(elements, INT64_MAX / 2));
    int64_t work = given;
    const Result<bool> is_done = advance(work, reply);
    if (at_once_ != nullptr)
      at_once_->note_work(
          script_steps_a_unit *
          (is_done ? static_cast<uint64_t>(given - work + scan_.correction()) : work_of_failure));
    if (!is_done) reply.error(is_done.error().message);
    return is_done.value_or(true);
  }

 private:
  Result<bool> advance(int64_t& work, ReplyBuilder& reply) {
    if (!answer_) {
      COTERIE_TRY(is_done, scan_.advance(work, at_once_ == nullptr));
      if (!is_done) return false;
      if (is_part_) return reply.bulk(to_wire(scan_.take()).view()), true;
      std::vector<Findings> findings;
      findings.push_back(scan_.take());
      answer_.emplace(request_, std::move(findings), bytes_max_);
    }
    return answer_->advance(work, reply);
  }

  const Execution* at_once_;  // nullptr: it is written in slices
  const SearchRequest request_;
  const uint64_t bytes_max_;
  const bool is_part_;
  Scan scan_;
  const uint64_t estimate_;
  std::optional<Answer> answer_;
};

// What it takes to read a request and to prepare its scan, however little that finds.
void note_preparation(const Execution& x) {
  constexpr uint64_t of_any_query = 2'000, of_field = 100, of_word = 100, of_byte = 16;
  constexpr size_t parsed_bytes_max = 4'096;  // a longer argument is likely to be a vector
  uint64_t steps = of_any_query + 4 * x.keyspace().indexes().size();
  for (const std::string_view arg : x.args())
    steps += of_word + arg.size() + of_byte * std::min(arg.size(), parsed_bytes_max);
  if (const auto index = x.keyspace().find_index(x.arg(0)))
    steps += of_field * index->schema->fields.size();
  x.note_work(steps);
}

Result<void> ft_query(Execution& x) {
  if (x.has(Feature::charged_work)) note_preparation(x);
  COTERIE_TRY(request,
              parse_request(x.keyspace(), x.command(), x.db(), x.args(), query_rules(x.state())));
  if (x.has(Feature::charged_work)) x.note_work(steps_of_part * request.query.parts);
  if (request.kind == SearchRequest::Kind::info) {
    if (x.has(Feature::charged_work)) x.note_work(slots);  // it may count the keys of each
    const Findings figures = figures_of(x.keyspace(), *x.keyspace().index_with(request.schema));
    write_info(*request.schema, {&figures, 1}, x.reply());
  } else {
    Scan::Setting setting = setting_of(x, request);
    x.reply_large<SearchReply>(x, std::move(request), std::move(setting));
  }
  return {};
}

Result<SearchRequest> request_of(const PartQuestion& question) {
  using Kind = SearchRequest::Kind;
  COTERIE_TRY(schema, Schema::parse_stored(question.definition));
  const std::vector<std::string_view> args(question.args.begin(), question.args.end());
  return SearchRequest::parse(std::min(Kind{question.kind}, Kind::hybrid), schema, args,
                              {!question.is_strict, question.dialect_above_first + 1,
                               question.timeout_ms, question.is_exact, question.omits_misfits});
}

Scan::Setting setting_of(const Execution& x, const SearchRequest& request,
                         const PartQuestion& question) {
  Scan::Setting setting = setting_of(x, request);
  if (question.bytes_max > 0) setting.bytes_max = question.bytes_max;
  return setting;
}

Result<void> search_part(Execution& x) {
  constexpr uint64_t work_at_once_max = 1'000;  // it may be repeated until the moment is found
  COTERIE_TRY(question, from_wire<PartQuestion>(Payload::copy_of(x.arg(0))));
  if (question.definition.empty()) return x.reply().null(), Result<void>();
  COTERIE_TRY(request, request_of(question));
  Scan::Setting setting = setting_of(x, request, question);
  setting.of_all = question.statistics;
  Activity* activity = question.search != 0 ? x.state().activity : nullptr;
  if (request.kind == SearchRequest::Kind::info) {
    x.reply().bulk(to_wire(figures_of(x.keyspace(), *setting.index)).view());
  } else if (activity != nullptr &&
             (request.needs_statistics() || Scan(request, setting).estimate() > work_at_once_max)) {
    if (activity->search_copies == nullptr)
      activity->search_copies = std::make_shared<SearchCopies>();
    activity->search_copies->keep(question.search, {x.state().applied, x.now_ms(), setting.values,
                                                    setting.keys, activity->now_ms});
    x.reply().integer(static_cast<int64_t>(x.state().applied.value));
  } else {
    x.reply_large<SearchReply>(x, std::move(request), std::move(setting));
  }
  return {};
}

Result<void> search_copy(Execution& x) {
  COTERIE_TRY(question, from_wire<PartQuestion>(Payload::copy_of(x.arg(0))));
  COTERIE_TRY(request, request_of(question));
  const coterie::Index applied(Arguments(x.args().subspan(1)).number("the index", 0, INT64_MAX));
  SearchCopies* copies =
      x.state().activity != nullptr ? x.state().activity->search_copies.get() : nullptr;
  const SearchCopies::Copy* copy =
      copies != nullptr ? copies->find(question.search, applied) : nullptr;
  Scan::Setting setting = setting_of(x, request, question);
  if (copy != nullptr && copy->values == setting.values) {
    setting = {copy->keys, copy->keys.index_with(request.schema), copy->values, copy->now_ms,
               setting.bytes_max};
  } else if (x.state().applied != applied) {
    return x.reply().null(), Result<void>();
  }
  setting.of_all = question.statistics;
  const bool is_last_use = x.context().activity != nullptr &&
                           (!request.needs_statistics() || question.statistics != Statistics());
  if (copy != nullptr && is_last_use) copies->drop(question.search);
  x.reply_large<SearchReply>(x, std::move(request), std::move(setting));
  return {};
}

constexpr CommandDefinition querying(CommandDefinition command) {
  command.flags |= flag_readonly;
  command.kind = CommandClass::read;
  command.reach = Reach::everything;
  command.split = Split::findings;
  command.traits |= trait_of_indexes;
  command.family = Family::search;
  command.run = handler<ft_query>;
  return command;
}

constexpr CommandDefinition query_definitions[] = {
    querying({.number = query_numbers[0],
              .name = "ft.search",
              .arity = -3,
              .flags = flag_large_reply,
              .summary = "The keys that match a query, with their content.",
              .arguments =
                  "index query [NOCONTENT] [VERBATIM] [WITHSCORES] [WITHSORTKEYS] [FILTER "
                  "field min max] [GEOFILTER field longitude latitude radius unit] [RETURN "
                  "count field ...] [SUMMARIZE [FIELDS count field ...] [FRAGS count] [LEN "
                  "words] [SEPARATOR text]] [HIGHLIGHT [FIELDS count field ...] [TAGS open "
                  "close]] [SCORER scorer] [SORTBY field [ASC | DESC]] [LIMIT offset count] "
                  "[TIMEOUT milliseconds] [PARAMS count name value ...] [DIALECT dialect]"}),
    querying(
        {.number = query_numbers[1],
         .name = "ft.aggregate",
         .arity = -3,
         .flags = flag_large_reply,
         .traits = trait_opens_cursor,
         .summary = "Groups, computes, filters and sorts the matches of a query.",
         .arguments =
             "index query [LOAD count field ...] [ADDSCORES] [step ...] [WITHCURSOR [COUNT count] "
             "[MAXIDLE milliseconds]] [TIMEOUT milliseconds] [PARAMS count name value ...] "
             "[DIALECT dialect]"}),
    querying({.number = query_numbers[2],
              .name = "ft.info",
              .arity = 2,
              .summary = "The definition of an index, its size, and the keys that it cannot hold.",
              .arguments = "index"}),
    querying({.number = query_numbers[3],
              .name = "ft.tagvals",
              .arity = 3,
              .flags = flag_large_reply,
              .summary = "The different tags that a field has.",
              .arguments = "index field"}),
    querying({.number = query_numbers[4],
              .name = "ft.hybrid",
              .arity = -7,
              .flags = flag_large_reply,
              .traits = trait_reports_time,
              .summary = "Searches by text and by a vector, and joins the two rankings.",
              .arguments =
                  "index SEARCH query [SCORER scorer] [YIELD_SCORE_AS name] VSIM field vector [KNN "
                  "count K k | RANGE count RADIUS radius] [FILTER query] [YIELD_SCORE_AS name] "
                  "[COMBINE RRF count option ... | COMBINE LINEAR count option ...] [LOAD count "
                  "field ...] [step ...] [TIMEOUT milliseconds] [PARAMS count name value ...]"}),
    {.number = search_part_number,
     .name = "search-part",
     .arity = 2,
     .flags = flag_readonly | flag_large_reply,
     .kind = CommandClass::internal,
     .reach = Reach::everything,
     .summary = "Searches one group, or keeps a copy of it for that.",
     .run = handler<search_part>},
    {.number = search_copy_number,
     .name = "search-copy",
     .arity = 3,
     .flags = flag_readonly | flag_large_reply,
     .kind = CommandClass::internal,
     .reach = Reach::keys,
     .summary = "Searches the copy that a group has kept.",
     .run = handler<search_copy>},
};

}  // namespace

std::span<const CommandDefinition> query_commands() { return query_definitions; }

struct Gathering::Impl {
  Result<SearchRequest> request;
  uint64_t bytes_max;
  PartQuestion question = {};
  std::optional<Reply> reply = {};  // if there is nothing to join
  std::unique_ptr<Answer> answer = nullptr;
};

Gathering::Gathering(const StateData& control, const CommandDefinition& command, uint8_t db,
                     Words args, size_t groups)
    : impl_(std::make_unique<Impl>(
          Impl{parse_request(control.keyspace, command, db, args, query_rules(control)),
               working_bytes(control)})) {
  if (const auto& request = impl_->request)
    impl_->question = {static_cast<uint8_t>(request->kind),
                       request->schema->words,
                       {args.begin() + 1, args.end()}};
  const SearchRequest::Rules rules = query_rules(control);
  impl_->question.is_strict = !rules.is_replay;
  impl_->question.dialect_above_first = rules.dialect - 1;
  impl_->question.timeout_ms = rules.timeout_ms;
  impl_->question.is_exact = rules.is_exact;
  impl_->question.omits_misfits = rules.omits_misfits;
  constexpr uint64_t part_bytes_least = 64u << 10;
  const uint64_t part =
      std::max(2 * impl_->bytes_max / std::max<size_t>(groups, 1), part_bytes_least);
  if (part < impl_->bytes_max) impl_->question.bytes_max = part;
}

Gathering::~Gathering() = default;

Payload Gathering::question(uint64_t search) {
  impl_->question.search = search;
  return to_wire(impl_->question);
}

uint64_t Gathering::room_of_group() const {
  return impl_->question.bytes_max > 0 ? impl_->question.bytes_max : impl_->bytes_max;
}

bool Gathering::take(std::span<const Reply> answers) {
  const auto end_with = [&](Reply reply) { return impl_->reply = std::move(reply), true; };
  if (!impl_->request) return end_with(reply_error(impl_->request.error().message));
  std::vector<Findings> all;
  Statistics sum;
  const uint64_t room = room_of_group();
  const Reply lacks_room = reply_error(too_many_results_error(room));
  uint64_t taken = 0, lacking = 0;
  for (const Reply& answer : answers) {
    if (room < impl_->bytes_max && answer.view() == lacks_room.view()) {
      ++lacking;
      continue;
    }
    if (is_error(answer)) return end_with(answer);
    const size_t begin = answer.view().find('\n') + 1;
    auto findings =
        from_wire<Findings>(answer.slice(begin, std::max(answer.size(), begin + 2) - begin - 2));
    if (!findings)
      return end_with(reply_error("ERR a group has sent a malformed part of the result"));
    sum.add(findings->statistics);
    for (const Row& row : findings->rows) taken += row.bytes();
    all.push_back(*std::move(findings));
  }
  if (lacking > 0) {
    const uint64_t more = bytes_above(2 * impl_->bytes_max, taken) / lacking;
    if (more < std::min(2 * room, impl_->bytes_max))
      return end_with(reply_error(too_many_results_error(impl_->bytes_max)));
    impl_->question.bytes_max = more < impl_->bytes_max ? more : 0;
    return false;
  }
  if (std::exchange(impl_->question.statistics, sum) != sum) return false;
  if (impl_->request->kind != SearchRequest::Kind::info) {
    impl_->answer = std::make_unique<Answer>(*impl_->request, std::move(all), impl_->bytes_max);
    return true;
  }
  ReplyBuilder reply(256, impl_->bytes_max);
  write_info(*impl_->request->schema, all, reply);
  return end_with(reply.take());
}

std::optional<Reply> Gathering::join(int64_t work) {
  if (impl_->reply) return impl_->reply;
  ReplyBuilder reply(256, impl_->bytes_max);
  const Result<bool> is_done = impl_->answer->advance(work, reply);
  if (!is_done) return reply_error(is_done.error().message);
  return *is_done ? std::optional(reply.take()) : std::nullopt;
}

}  // namespace coterie::state::search
