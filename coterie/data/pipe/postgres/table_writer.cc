// See table_writer.h.
#include "coterie/data/pipe/postgres/table_writer.h"

#include <algorithm>

#include <boost/unordered/unordered_flat_set.hpp>
#include <fmt/format.h>

#include "coterie/data/pipe/json_parts.h"

namespace coterie::pipe {

TableWriter::TableWriter(PostgresConnection& connection, TableLayout layout, PostgresNames names,
                         const PostgresOptions& options)
    : connection_(connection),
      layout_(std::move(layout)),
      names_(std::move(names)),
      statements_(layout_, names_),
      encoder_(layout_, options) {}

Result<void> TableWriter::set_up() {
  COTERIE_CHECK(connection_.run(statements_.setup));
  return layout_.key() ? find_out_whether_sweeping() : Result<void>();
}

Result<std::vector<Refusal>> TableWriter::write(std::span<const Record> records) {
  std::vector<Refusal> refusals;
  for (size_t i = 0; i < records.size(); ++i) {
    const Op op = records[i].op;
    if (op == Op::row || op == Op::put || op == Op::remove) {
      add_line(records[i], i, refusals);
    } else {
      COTERIE_CHECK(apply_lines(records, refusals));
      COTERIE_CHECK(apply_to_whole_table(op));
    }
  }
  COTERIE_CHECK(apply_lines(records, refusals));
  encoder_.tell_of_unfilled_columns();
  // The encoder's reason comes first, if the removal of that record's row was refused too.
  std::ranges::stable_sort(refusals, {}, &Refusal::index);
  refusals.erase(std::ranges::unique(refusals, {}, &Refusal::index).begin(), refusals.end());
  return refusals;
}

void TableWriter::add_line(const Record& record, size_t index, std::vector<Refusal>& refusals) {
  const size_t begin = cells_.size();
  if (record.op != Op::remove) {
    const Result<void> encoded = encoder_.append_row(cells_, record);
    if (encoded) return lines_.push_back({index, begin, cells_.size(), StagedOp::put});
    refusals.push_back({index, encoded.error().message});
  }
  if (layout_.key() && encoder_.append_key(cells_, record.key))
    lines_.push_back({index, begin, cells_.size(), StagedOp::remove});
}

Result<void> TableWriter::apply_lines(std::span<const Record> records,
                                      std::vector<Refusal>& refusals) {
  if (lines_.empty()) return {};
  const bool all_at_once = prepare_all_at_once(records);
  const bool copies_directly = all_at_once && statements_.can_copy_directly &&
                               (!layout_.key() || expects_new_keys_) &&
                               !has_line(StagedOp::remove) && !has_line(StagedOp::replaced_put);
  bool done = false;
  if (copies_directly) {
    COTERIE_TRY(copied, attempt(statements_.copy_to_table, copy_text(false)));
    done = copied;
  }
  if (!done) {
    const char* const clear = stage_is_empty_ ? "" : "TRUNCATE pg_temp.coterie_stage; ";
    stage_is_empty_ = false;
    COTERIE_CHECK(connection_.run(clear + statements_.copy_to_stage, copy_text(true)));
  }
  if (all_at_once && !copies_directly) {
    COTERIE_TRY(applied, attempt(statements_for_all()));
    done = applied;
  }
  if (!done) {
    COTERIE_TRY(rows, connection_.query(sweeping_ ? statements_.one_by_one_while_sweeping
                                                  : statements_.one_by_one));
    if (rows.empty()) expects_new_keys_ = false;
    for (std::vector<std::string>& row : rows)
      refusals.push_back({number_of<size_t>(row[0]).value_or(0), std::move(row[1])});
  }
  lines_.clear();
  cells_.clear();
  return {};
}

bool TableWriter::prepare_all_at_once(std::span<const Record> records) {
  if (!statements_.rows_are_independent) return false;
  const std::optional<size_t> key = layout_.key();
  if (!key) return true;
  // In other types, different texts such as 7 and 07 are the same key. Two such puts make the statement
  // fail, but a put and a removal would change places unnoticed.
  const TableColumn::Family family = layout_.columns()[*key].family;
  const bool is_literal =
      family == TableColumn::Family::text || family == TableColumn::Family::bytes;
  if (!is_literal && has_line(StagedOp::remove)) return false;
  boost::unordered_flat_set<std::string_view, std::hash<std::string_view>> later_keys;
  later_keys.reserve(lines_.size());
  for (size_t i = lines_.size(); i-- > 0;) {
    if (later_keys.insert(records[lines_[i].index].key).second) continue;
    if (!statements_.can_skip_replaced_changes) return false;
    // A replaced removal is harmless, since all removals come before all puts.
    if (lines_[i].op == StagedOp::put) lines_[i].op = StagedOp::replaced_put;
  }
  return true;
}

bool TableWriter::has_line(StagedOp op) const {
  return std::ranges::find(lines_, op, &Line::op) != lines_.end();
}

std::string TableWriter::statements_for_all() const {
  std::string all;
  if (has_line(StagedOp::replaced_put)) all += statements_.try_replaced_puts + "; ";
  if (has_line(StagedOp::remove)) all += statements_.remove_all + "; ";
  return all + (sweeping_ ? statements_.put_all_while_sweeping : statements_.put_all);
}

Result<bool> TableWriter::attempt(const std::string& statements, std::string_view copy_text) {
  const Result<void> done =
      connection_.run(fmt::format("SAVEPOINT batch; {}; RELEASE batch", statements), copy_text);
  if (done) return true;
  // One key twice, a data exception, a constraint, or a limit such as the size of an index entry.
  const std::string kind = connection_.sqlstate().substr(0, 2);
  if (kind != "21" && kind != "22" && kind != "23" && kind != "54")
    return std::unexpected(done.error());
  COTERIE_CHECK(connection_.run("ROLLBACK TO batch; RELEASE batch"));
  return false;
}

const std::string& TableWriter::copy_text(bool for_stage) {
  copy_text_.clear();
  for (const Line& line : lines_) {
    copy_text_.append(cells_, line.begin, line.end - line.begin);
    if (for_stage) {
      copy_text_.append("\t").append(fmt::format_int(line.index).c_str()).append("\t");
      copy_text_ += static_cast<char>(line.op);
    }
    copy_text_ += '\n';
  }
  return copy_text_;
}

Result<void> TableWriter::apply_to_whole_table(Op op) {
  if (!layout_.key() || (op == Op::sweep && !sweeping_)) {
    expects_new_keys_ = false;
    return {};
  }
  COTERIE_CHECK(connection_.run(op == Op::flush  ? statements_.flush
                                : op == Op::mark ? statements_.mark
                                                 : statements_.sweep));
  COTERIE_CHECK(find_out_whether_sweeping());
  expects_new_keys_ = op == Op::mark && !sweeping_;
  return {};
}

Result<void> TableWriter::find_out_whether_sweeping() {
  COTERIE_TRY(rows, connection_.query(fmt::format("SELECT FROM {} WHERE pipe = {} LIMIT 1",
                                                  names_.unseen, names_.pipe)));
  sweeping_ = !rows.empty();
  return {};
}

}  // namespace coterie::pipe
