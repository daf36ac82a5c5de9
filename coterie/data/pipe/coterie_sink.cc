// See coterie_sink.h.
#include "coterie/data/pipe/coterie_sink.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/data/pipe/json_parts.h"
#include "coterie/data/pipe/key_owners.h"
#include "coterie/data/pipe/value_commands.h"

namespace coterie::pipe {

namespace {

// A transaction of the server holds 36 MiB. A commit may exceed the first limit by one batch.
constexpr size_t coterie_commit_bytes = size_t{8} << 20;
constexpr size_t coterie_record_bytes_max = size_t{16} << 20;
constexpr size_t coterie_key_bytes_max = size_t{1} << 20;
constexpr size_t coterie_refusals_max = 10'000;  // by the server, for one commit
constexpr size_t coterie_queue_bytes_max = size_t{32} << 20;

constexpr const char* compare_script = R"(
if (redis.call('HGET', KEYS[1], 'checkpoint') or '') ~= ARGV[1] then
  return redis.error_reply('PIPECHANGED the checkpoint is another one')
end
return 1)";

constexpr const char* absence_script = R"(
if redis.call('EXISTS', unpack(KEYS)) == 0 then return 1 end
for _, key in ipairs(KEYS) do
  if redis.call('EXISTS', key) == 1 then
    return redis.error_reply('PIPEEXISTS ' .. string.sub(key, 1, 200))
  end
end)";
constexpr size_t absence_keys_max = 1'000;  // for unpack()

constexpr const char* sweep_script = R"(
local below = redis.call('HGET', KEYS[1], 'sweep-below') or '0'
local keys = redis.call('ZRANGEBYSCORE', KEYS[2], '-inf', '(' .. below, 'LIMIT', 0, 1000)
if #keys > 0 then
  redis.call('UNLINK', unpack(keys))
  redis.call('ZREM', KEYS[2], unpack(keys))
end
return #keys)";

std::string own_prefix_of(const SinkOptions& options) {
  return fmt::format("coterie:pipe:{{{}}}", options.name);
}

bool is_read_by_pipe(const CoterieOptions& coterie, std::string_view key) {
  return (!coterie.read_stream.empty() && key == coterie.read_stream) ||
         std::ranges::any_of(coterie.read_prefixes,
                             [&](const std::string& one) { return key.starts_with(one); });
}

size_t request_bytes(const client::Command& command) {
  size_t bytes = 100;  // ONCE and its name
  for (const std::string& word : command) bytes += word.size() + 10;
  return bytes;
}

class CoterieSink final : public Sink {
 public:
  CoterieSink(client::Client client, CoterieOptions coterie, SinkOptions options)
      : client_(std::move(client)), coterie_(std::move(coterie)), options_(std::move(options)) {}

  bool is_mirror() const override { return coterie_.stream.empty(); }
  size_t transaction_bytes_max() const override { return coterie_commit_bytes; }

  Result<std::string> load() override {
    COTERIE_TRY(
        reply,
        answer(client_.read(
            {"HMGET", state_, "checkpoint", "generation", "sweep-below", "lists-rows"}, limit())));
    if (reply.elements.size() != 4)
      return fail(Fault::corrupt, "the sink has not answered HMGET as Coterie does");
    generation_ = number_of<uint64_t>(reply.elements[1].text).value_or(0);
    sweep_below_ = number_of<uint64_t>(reply.elements[2].text).value_or(0);
    // A load that has written keys without listing them cannot tell them from those of others.
    lists_rows_ =
        !coterie_.merges && (reply.elements[0].text.empty() || reply.elements[3].text == "1");
    if (sweep_below_ > 0) {
      COTERIE_TRY(left, answer(client_.read(
                            {"ZCOUNT", keys_, "-inf", fmt::format("({}", sweep_below_)}, limit())));
      if (left.integer > 0) COTERIE_CHECK(sweep());
    }
    return std::move(reply.elements[0].text);
  }

  Result<void> begin(const std::string& checkpoint) override {
    commands_ = {{"EVAL", compare_script, "1", state_, checkpoint}};
    causes_.clear();
    owners_.clear();
    queued_bytes_ = 0;
    must_sweep_ = false;
    return {};
  }

  Result<std::vector<Refusal>> write(std::span<const Record> records) override {
    if (lists_keys()) COTERIE_CHECK(look_up_owners(records));
    std::vector<Refusal> refusals;
    for (size_t i = 0; i < records.size(); ++i) {
      const Result<void> added = is_mirror() ? add_change(records[i]) : add_entry(records[i]);
      if (!added) refusals.push_back({i, added.error().message});
      COTERIE_CHECK(check_size());
    }
    return refusals;
  }

  Result<void> set_aside(std::span<const Rejected> rejected) override {
    client::Command command{"RPUSH", rejected_};
    for (const Rejected& one : rejected) append_json(command.emplace_back(), one);
    if (!rejected.empty()) queue(std::move(command));
    return check_size();
  }

  Result<void> forget_rejected() override {
    queue({"UNLINK", rejected_});
    return {};
  }

  Result<void> commit(const std::string& checkpoint) override {
    queue({"HSET", state_, "checkpoint", checkpoint, "generation", std::to_string(generation_),
           "sweep-below", std::to_string(sweep_below_)});
    if (has_rows())
      commands_.back().insert(commands_.back().end(), {"lists-rows", lists_rows_ ? "1" : "0"});
    COTERIE_TRY(reply, client_.transaction(commands_, limit()));
    if (reply.is_error()) return std::unexpected(failure_of_commit(reply.text));
    commands_.clear();
    refused_.clear();
    const Result<void> swept = must_sweep_ ? sweep() : Result<void>();
    if (swept || swept.error().fault != Fault::timed_out) return swept;
    return fail(Fault::outcome_unknown, swept.error().message);
  }

  Result<void> list_rejected(const std::function<void(const Rejected&)>& take) override {
    for (size_t at = 0;; at += 100) {
      COTERIE_TRY(
          reply, answer(client_.read(
                     {"LRANGE", rejected_, std::to_string(at), std::to_string(at + 99)}, limit())));
      if (reply.elements.empty()) return {};
      for (const resp::Value& element : reply.elements) {
        if (const auto rejected = parse_rejected(element.text)) take(*rejected);
      }
    }
  }

  Result<uint64_t> count_owned() override {
    if (!is_mirror() || has_rows()) return 0;  // rows are never swept
    COTERIE_TRY(count, answer(client_.read({"ZCOUNT", keys_, "-inf", "+inf"}, limit())));
    return static_cast<uint64_t>(count.integer);
  }

  Result<void> remove() override {
    COTERIE_CHECK(answer(
        client_.write({"UNLINK", state_, state_ + ":keys", state_ + ":rows", rejected_}, limit())));
    return {};
  }

 private:
  bool has_rows() const { return !options_.key_field.empty(); }
  bool lists_keys() const { return is_mirror() && (!has_rows() || lists_rows_); }

  Result<void> look_up_owners(std::span<const Record> records) {
    std::vector<std::string> put, removed;
    for (const Record& record : records) {
      if (coterie_.prefix.size() + record.key.size() > coterie_key_bytes_max) continue;
      if (record.op == Op::put) put.push_back(coterie_.prefix + record.key);
      if (record.op == Op::remove) removed.push_back(coterie_.prefix + record.key);
    }
    COTERIE_CHECK(owners_.look_up(put, removed));
    if (!coterie_.merges) require_absence(std::move(put));
    return {};
  }

  // Of the new ones among these keys. The transaction checks it, so that no write can come in between.
  void require_absence(std::vector<std::string> keys) {
    std::erase_if(keys, [&](const std::string& key) {
      return owners_.is_ours(key) || owners_.is_theirs(key) || is_used_by_pipe(key);
    });
    for (size_t at = 0; at < keys.size(); at += absence_keys_max) {
      const auto some = std::span(keys).subspan(at, std::min(absence_keys_max, keys.size() - at));
      client::Command command{"EVAL", absence_script, std::to_string(some.size())};
      std::ranges::move(some, std::back_inserter(command));
      queue(std::move(command));
    }
  }

  bool is_used_by_pipe(const std::string& key) const {
    return key.starts_with(state_) || is_read_by_pipe(coterie_, key);
  }

  client::Limit limit() const {
    return {.deadline = client::after(seconds(30)), .stop = options_.stop};
  }

  static Result<resp::Value> answer(Result<resp::Value> reply) {
    if (!reply || !reply->is_error()) return reply;
    return fail(Fault::refused, "the sink has answered: " + readable(reply->text, 500));
  }

  void queue(client::Command command) {
    queued_bytes_ += request_bytes(command);
    commands_.push_back(std::move(command));
  }

  Result<void> check_size() const {
    if (queued_bytes_ <= coterie_queue_bytes_max) return {};
    return fail(Fault::refused,
                "a batch has become too large for one transaction of Coterie: lower --batch");
  }

  // Remembers which record the commands are for, in case the server refuses one of them.
  Result<void> queue_for(const Record& record, std::vector<client::Command> commands) {
    const size_t cause =
        std::hash<std::string>()(record.key) * 31 + std::hash<std::string>()(record.value);
    if (const auto found = refused_.find(cause); found != refused_.end())
      return fail(Fault::invalid, found->second);
    size_t bytes = 0;
    for (const client::Command& command : commands) bytes += request_bytes(command);
    if (bytes > coterie_record_bytes_max)
      return fail(Fault::invalid,
                  fmt::format("writing it takes more than {} MiB", coterie_record_bytes_max >> 20));
    causes_.resize(commands_.size());
    causes_.resize(commands_.size() + commands.size(), cause);
    for (client::Command& command : commands) queue(std::move(command));
    return {};
  }

  Result<void> add_entry(const Record& record) {
    COTERIE_TRY(command, command_for_entry(coterie_.stream, record));
    return queue_for(record, {std::move(command)});
  }

  Result<void> add_change(const Record& record) {
    if (record.op == Op::mark || record.op == Op::flush) ++generation_;
    if (record.op == Op::sweep || record.op == Op::flush) {
      sweep_below_ = generation_;
      must_sweep_ = true;
    }
    if (record.op != Op::put && record.op != Op::remove) return {};
    const std::string key = coterie_.prefix + record.key;
    if (is_used_by_pipe(key)) return fail(Fault::invalid, "the pipe itself reads or uses this key");
    if (key.size() > coterie_key_bytes_max)
      return fail(Fault::invalid, "its key is longer than 1 MiB");
    Result<void> added = record.op == Op::put ? add_put(key, record) : Result<void>();
    if (record.op == Op::put && added) return added;
    if (lists_keys() && !owners_.is_ours(key)) return added;
    queue({"UNLINK", key});
    if (lists_keys()) queue({"ZREM", keys_, key});
    return added;
  }

  Result<void> add_put(const std::string& key, const Record& record) {
    COTERIE_CHECK(owners_.check_is_free(key));
    if (const auto number = coterie_.refuses_rounding ? first_rounded_number(record.value) : "";
        !number.empty())
      return fail(Fault::invalid, fmt::format("a document would round {} (see --text and --cast)",
                                              readable(number)));
    COTERIE_TRY(commands, commands_for_put(key, record, coterie_.as_documents));
    commands.insert(commands.begin(), client::Command{"UNLINK", key});
    COTERIE_CHECK(queue_for(record, std::move(commands)));
    if (!lists_keys()) return {};
    owners_.take(key);
    queue({"ZADD", keys_, std::to_string(generation_), key});
    return {};
  }

  // ERR for a record's command concerns that record: the pipe tries again, and write() then refuses it. Other
  // errors, such as OOM and NOPERM, would concern all records.
  Error failure_of_commit(const std::string& text) {
    constexpr std::string_view before = "because command ", after = " failed: ";
    const size_t begin = text.find(before), end = text.find(after);
    if (begin < end && end != text.npos) {
      const std::string reason = text.substr(end + after.size());
      const size_t place =
          number_of<size_t>(text.substr(begin + before.size(), end - begin - before.size()))
              .value_or(0);
      if (place == 1 && reason.starts_with("PIPECHANGED")) return checkpoint_changed();
      if (reason.starts_with("PIPEEXISTS ")) {
        return {
            Fault::refused,
            fmt::format("the destination has the key '{}', which this pipe has not written: choose "
                        "another --to-prefix, or add --merge to replace such keys",
                        readable(reason.substr(reason.find(' ') + 1)))};
      }
      const bool blames_record =
          reason.starts_with("ERR ") && !reason.starts_with("ERR unknown command");
      if (blames_record && is_mirror() && place > 0 && place <= causes_.size() &&
          causes_[place - 1] != 0) {
        refused_[causes_[place - 1]] = reason;
        if (refused_.size() <= coterie_refusals_max) return refused_at_commit();
      }
    }
    return {Fault::refused, "the sink has refused a commit: " + readable(text, 500)};
  }

  Result<void> sweep() const {
    while (true) {
      COTERIE_TRY(removed,
                  answer(client_.write({"EVAL", sweep_script, "2", state_, keys_}, limit())));
      if (removed.integer == 0) return {};
    }
  }

  const client::Client client_;
  const CoterieOptions coterie_;
  const SinkOptions options_;
  const std::string state_ = own_prefix_of(options_),
                    keys_ = state_ + (has_rows() ? ":rows" : ":keys"),
                    rejected_ = state_ + ":rejected";
  KeyOwners owners_{
      client_, keys_, options_.stop, {.merges = coterie_.merges, .heeds_others = !has_rows()}};
  uint64_t generation_ = 0, sweep_below_ = 0;  // with the changes of the open transaction
  bool must_sweep_ = false, lists_rows_ = false;
  std::vector<client::Command> commands_;
  size_t queued_bytes_ = 0;
  std::vector<size_t> causes_;             // for each command, the hash of its record, or 0
  std::map<size_t, std::string> refused_;  // by that hash: why the server has refused the record
};

Result<std::string> cluster_id_of(const client::Client& client, const client::Limit& limit) {
  constexpr std::string_view field = "master_replid:";
  COTERIE_TRY(reply, client.read({"INFO", "replication"}, limit));
  const size_t at = reply.text.find(field);
  if (at != reply.text.npos) return reply.text.substr(at, reply.text.find('\r', at) - at);
  return fail(Fault::refused,
              "the pipe needs INFO at both ends, to make sure that it does not read what it "
              "writes: " +
                  readable(reply.text));
}

}  // namespace

std::unique_ptr<Sink> make_coterie_sink(client::Client client, CoterieOptions coterie,
                                        SinkOptions options) {
  return std::make_unique<CoterieSink>(std::move(client), std::move(coterie), std::move(options));
}

Result<void> check_for_feedback(const CoterieOptions& coterie, const SinkOptions& options) {
  const auto feeds_back = [](const std::string& what) {
    return fail(Fault::invalid, "the pipe would read what it writes: " + what);
  };
  if (!coterie.stream.empty() && is_read_by_pipe(coterie, coterie.stream))
    return feeds_back("choose a --to-stream outside its source");
  for (const std::string& read : coterie.read_prefixes) {
    if (own_prefix_of(options).starts_with(read) || read.starts_with(own_prefix_of(options)))
      return feeds_back(
          "its checkpoint is under coterie:pipe:, so choose a narrower source or another cluster");
    if (coterie.stream.empty() && is_read_by_pipe(coterie, coterie.prefix + read))
      return feeds_back("choose a --to-prefix that puts the keys outside its source");
  }
  return {};
}

Result<bool> is_same_cluster(const client::Client& one, const client::Client& other,
                             const client::Limit& limit) {
  COTERIE_TRY(first, cluster_id_of(one, limit));
  COTERIE_TRY(second, cluster_id_of(other, limit));
  return first == second;
}

}  // namespace coterie::pipe
