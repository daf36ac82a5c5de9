// For tests: a simulated cluster that can be sharded, as the source of the real backup code.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "coterie/operate/backup/shipper.h"
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/state/commands/admin/backup_times.h"

namespace coterie::backup::testing {

// Does with COTERIE BACKUP what a client's connection does.
class InProcessLink : public Link {
 public:
  Result<void> send(std::span<const std::string_view> words) override {
    requests_.emplace_back(words.begin() + 2, words.end());
    return {};
  }
  Result<resp::Value> receive(Duration /*patience*/) override {
    const std::vector<std::string> words = std::move(requests_.front());
    requests_.pop_front();
    // A connection answers STATUS and CONTINUOUS, and there is none here.
    if (words.empty() || words[0] == "CONTINUOUS")
      return resp::Value{resp::Value::Kind::error, 0, "NOPERM", {}};
    if (words[0] == "PROTECTION") return resp::Value();
    return answer(words);
  }

 protected:
  static node::Ticket submit(node::Node& node, uint64_t reader,
                             const std::vector<std::string>& words) {
    using enum node::BackupRequest::Kind;
    if (words[0] == "LOG") return node.read_backup(reader, {log, Index(std::stoull(words[1]))});
    if (words[0] == "POINT")
      return node.read_backup(reader, {.kind = point, .is_new = words.size() > 1});
    if (words[0] == "GROUPLOG") {
      return node.read_backup(
          reader, {group_log, Index(std::stoull(words[2])), Index(std::stoull(words[3])),
                   GroupId(std::stoull(words[1]))});
    }
    if (words[0] == "SNAPSHOT" && words.size() == 3)
      return node.read_backup(reader,
                              {.kind = snapshot, .left_out = {GroupId(std::stoull(words[2]))}});
    if (words[0] != "RECORD")
      return node.read_backup(reader, {words[0] == "NEXT" ? next : snapshot});
    const std::string_view args[] = {words[1], words[2]};
    return node.control().write(*state::command_by_number(state::record_backup_number), 0, args);
  }

 private:
  virtual Result<resp::Value> answer(const std::vector<std::string>& words) = 0;

  std::deque<std::vector<std::string>> requests_;
};

class ShardedSource final : public NodeCluster, public Source {
 public:
  ShardedSource(uint64_t nodes, uint64_t seed, const AdjustOptions& limits = {})
      : NodeCluster(for_shards(nodes, seed, limits)) {}

  std::vector<client::RedisUrl> urls() override { return {client::RedisUrl()}; }
  Result<std::unique_ptr<Link>> connect(const client::RedisUrl& /*node*/) override {
    return std::unique_ptr<Link>(std::make_unique<Connection>(*this, ++readers_));
  }
  bool take_reload_request() override { return false; }
  Instant now() const override { return simulation.now(); }
  uint32_t random() override { return static_cast<uint32_t>(++readers_); }
  void wait(Duration time) override {
    simulation.run_for(time);
    if (after_wait) std::exchange(after_wait, nullptr)();
  }
  bool stopping() const override { return now() >= stop_at; }

  std::function<void()> after_wait, before_group_log;  // each once
  Instant stop_at = Instant::never();

 private:
  class Connection final : public InProcessLink {
   public:
    Connection(ShardedSource& source, uint64_t reader) : source_(source), reader_(reader) {}
    ~Connection() override {
      source_.simulation.poke(
          NodeId(1), [&source = source_, reader = reader_] { source.node(1).end_backup(reader); });
    }

   private:
    Result<resp::Value> answer(const std::vector<std::string>& words) override {
      if (words[0] == "GROUPLOG" && source_.before_group_log)
        std::exchange(source_.before_group_log, nullptr)();
      resp::ReplyParser parser;
      parser.feed(source_.ask(1, [&](node::Node& node) { return submit(node, reader_, words); }));
      auto value = parser.next();
      if (!value || !*value) return fail(Fault::io, "no answer");
      return **value;
    }

    ShardedSource& source_;
    uint64_t reader_;
  };

  uint64_t readers_ = 0;
};

}  // namespace coterie::backup::testing
