// See transaction.h.
#include "coterie/server/connection/clients/transaction.h"

#include <charconv>

#include "coterie/server/resp/reply_conversion.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/execution/read_only_requests.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::server {

namespace {
constexpr size_t item_overhead_bytes = 64;
}

void Transaction::begin(uint8_t db) {
  end();
  active_ = true;
  db_ = db;
}

void Transaction::end() {
  active_ = false;
  broken_ = false;
  only_state_ = only_reads_ = true;
  rolls_back_ = false;
  state_commands_ = 0;
  bytes_ = 0;
  items_.clear();
  items_.shrink_to_fit();
  encoded_.take();
}

void Transaction::refuse() {
  const uint8_t db = db_;
  begin(db);
  broken_ = true;
}

void Transaction::add_item(TransactionItem item, size_t bytes) {
  bytes_ += bytes + item_overhead_bytes;
  items_.push_back(std::move(item));
}

void Transaction::queue_state(const state::CommandDefinition& command,
                              std::span<const std::string_view> args) {
  if (broken_) return;
  const size_t size = state::encode_command(encoded_, command.number, db_, args);
  ++state_commands_;
  only_reads_ = only_reads_ && state::is_read_in_transaction(command, args);
  if (command.number == state::number::onerror) rolls_back_ = true;
  add_item({}, size);
}

void Transaction::queue_local_with_read(std::span<const std::string_view> words, uint16_t read,
                                        std::span<const std::string_view> args) {
  if (broken_) return;
  queue_local(words);
  PayloadBuilder encoded;
  state::encode_command(encoded, read, db_, args);
  bytes_ += encoded.size();
  items_.back().of_group = encoded.take();
  ++state_commands_;  // so that EXEC goes to the node
}

void Transaction::queue_local(std::span<const std::string_view> words) {
  if (broken_) return;
  TransactionItem item;
  item.kind = TransactionItem::Kind::local;
  size_t size = 0;
  for (std::string_view word : words) {
    size += word.size() + sizeof(std::string);
    item.words.emplace_back(word);
  }
  only_state_ = false;
  add_item(std::move(item), size);
}

Reply weave(const Reply& answer, const std::vector<TransactionItem>& items,
            const std::function<void(const TransactionItem&, ReplyBuilder&)>& local) {
  const auto elements = state::array_elements(answer.view());
  if (!elements) return answer;
  std::string_view rest = *elements;
  ReplyBuilder out(answer.size() + 64);
  out.array(items.size());
  for (const TransactionItem& item : items) {
    if (item.kind == TransactionItem::Kind::local) {
      local(item, out);
      continue;
    }
    const size_t size = resp::first_reply_bytes(rest);
    out.raw(rest.substr(0, size));
    rest.remove_prefix(size);
  }
  return out.take();
}

}  // namespace coterie::server
